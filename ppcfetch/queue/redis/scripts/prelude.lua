-- Helpers that are prepended to every script of the job queue. Works on Redis 6.2, 7, 8 and Valkey 9.
--
-- Each pool of workers has a stream of messages, each of which names a job. A message is "live"
-- while it is unread or pending. The "live index" is a hash from a job's ID to its live message, as
-- in 42 -> 'bulk|1700000000000-0'. A "token" is a message ID, a consumer and a delivery count.
local GROUP = 'workers'
local BATCH_SIZE = 100

-- Return the reply of `redis.pcall`, or nil if the group or stream is missing. Raise other errors.
local function nil_if_missing(reply)
  if not reply.err then return reply end
  if string.find(reply.err, 'NOGROUP', 1, true) or string.find(reply.err, 'no such key', 1, true) then
    return nil
  end
  error(reply.err)
end

-- Whether stream ID `a` comes after `b`. Compares text, because a Lua number has only 53 bits.
local function is_after(a, b)
  local function is_greater(x, y) return #x > #y or (#x == #y and x > y) end
  local a_ms, a_seq = string.match(a, '^(%d+)-(%d+)$')
  local b_ms, b_seq = string.match(b, '^(%d+)-(%d+)$')
  return is_greater(a_ms, b_ms) or (a_ms == b_ms and is_greater(a_seq, b_seq))
end

-- The owner, idle time and delivery counter of a pending entry, or nil.
local function pending_entry(stream, id)
  local rows = nil_if_missing(redis.pcall('XPENDING', stream, GROUP, id, id, 1))
  if not rows or not rows[1] then return nil end
  return {owner = rows[1][2], idle = rows[1][3], deliveries = rows[1][4]}
end

-- Whether a token owns its pending entry. The count tells apart two processes with one name.
local function owns(stream, id, consumer, deliveries)
  local entry = pending_entry(stream, id)
  return entry ~= nil and entry.owner == consumer and entry.deliveries == tonumber(deliveries)
end

-- The fields of an entry, or nil when it was deleted or trimmed.
local function entry_fields(stream, id)
  local entries = redis.call('XRANGE', stream, id, id, 'COUNT', 1)
  return entries[1] and entries[1][2]
end

-- The last ID that the group has read, or 0-0. It is cached for one run of a script, because no
-- script reads as the group, and many scripts examine hundreds of entries.
local last_delivered_cache = {}
local function last_delivered(stream)
  if last_delivered_cache[stream] then return last_delivered_cache[stream] end
  last_delivered_cache[stream] = '0-0'
  for _, group in ipairs(nil_if_missing(redis.pcall('XINFO', 'GROUPS', stream)) or {}) do
    local info = {}
    for i = 1, #group, 2 do info[group[i]] = group[i + 1] end
    if info['name'] == GROUP then last_delivered_cache[stream] = info['last-delivered-id'] end
  end
  return last_delivered_cache[stream]
end

-- Whether the entry exists, and is pending or still unread.
local function is_live(stream, id)
  return entry_fields(stream, id) ~= nil
    and (pending_entry(stream, id) ~= nil or is_after(id, last_delivered(stream)))
end

-- The stream and ID of a job's message according to the live index, or nil.
local function indexed_message(index, streams, job)
  local value = redis.call('HGET', index, job)
  if not value then return nil end
  local pool, id = string.match(value, '^(%a+)|(%d+%-%d+)$')
  return streams[pool], id
end

-- Remove a job from the live index, unless the index already names another message.
local function unindex(index, job, pool, id)
  if redis.call('HGET', index, job) == pool .. '|' .. id then redis.call('HDEL', index, job) end
end

local function ack_and_delete(stream, id)
  redis.call('XACK', stream, GROUP, id)
  redis.call('XDEL', stream, id)
end
