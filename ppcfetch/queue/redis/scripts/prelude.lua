-- Put before every script. Works on Redis 6.2, 7, 8 and Valkey 9.
local GROUP = 'workers'
local PAGE = 100

-- The reply, or nil if the group or the stream is missing; other errors end the script.
local function unless_absent(reply)
  if not reply.err then return reply end
  if string.find(reply.err, 'NOGROUP', 1, true) or string.find(reply.err, 'no such key', 1, true) then
    return nil
  end
  error(reply.err)
end

-- Whether id a is greater than id b. Compared as text: a Lua number has only 53 bits.
local function is_after(a, b)
  local function is_greater(x, y) return #x > #y or (#x == #y and x > y) end
  local a_ms, a_seq = string.match(a, '^(%d+)-(%d+)$')
  local b_ms, b_seq = string.match(b, '^(%d+)-(%d+)$')
  return is_greater(a_ms, b_ms) or (a_ms == b_ms and is_greater(a_seq, b_seq))
end

-- The owner, idle time and delivery counter of a pending entry, or nil.
local function pending(stream, id)
  local rows = unless_absent(redis.pcall('XPENDING', stream, GROUP, id, id, 1))
  if not rows or not rows[1] then return nil end
  return {owner = rows[1][2], idle = rows[1][3], deliveries = rows[1][4]}
end

-- Whether a token owns its pending entry. The count distinguishes a process from a successor.
local function owns(stream, id, consumer, deliveries)
  local entry = pending(stream, id)
  return entry ~= nil and entry.owner == consumer and entry.deliveries == tonumber(deliveries)
end

-- The fields of an entry, or nil when it was deleted or trimmed.
local function fields(stream, id)
  local found = redis.call('XRANGE', stream, id, id, 'COUNT', 1)
  return found[1] and found[1][2]
end

-- How far the group has read: 0-0 if there is none yet. It is cached while a script runs, since
-- no script moves the group on, and many look at hundreds of entries.
local read_up_to = {}
local function last_delivered(stream)
  if read_up_to[stream] then return read_up_to[stream] end
  read_up_to[stream] = '0-0'
  for _, group in ipairs(unless_absent(redis.pcall('XINFO', 'GROUPS', stream)) or {}) do
    local info = {}
    for i = 1, #group, 2 do info[group[i]] = group[i + 1] end
    if info['name'] == GROUP then read_up_to[stream] = info['last-delivered-id'] end
  end
  return read_up_to[stream]
end

-- Whether the entry reaches a worker: it exists, and is held or will be delivered.
local function is_live(stream, id)
  return fields(stream, id) ~= nil
    and (pending(stream, id) ~= nil or is_after(id, last_delivered(stream)))
end

-- Where the hash says that a job's message is: its stream and id, or nil.
local function message_of(live, streams, job)
  local value = redis.call('HGET', live, job)
  if not value then return nil end
  local pool, id = string.match(value, '^(%a+)|(%d+%-%d+)$')
  return streams[pool], id
end

-- Forget a job's message, unless the hash already names another one.
local function forget(live, job, pool, id)
  if redis.call('HGET', live, job) == pool .. '|' .. id then redis.call('HDEL', live, job) end
end

-- Remove an entry from the group and the stream.
local function remove(stream, id)
  redis.call('XACK', stream, GROUP, id)
  redis.call('XDEL', stream, id)
end
