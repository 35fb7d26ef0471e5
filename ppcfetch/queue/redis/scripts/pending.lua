-- List the pending entries of all consumers after an ID, without claiming any.
-- Returns {{id, deliveries, fields, owner, 1 if idle for a lease period else 0}...}; empty at the end.
-- KEYS stream
-- ARGV lease ms, after, count
local listed, count, start = {}, tonumber(ARGV[3]), '(' .. ARGV[2]
repeat
  local rows = nil_if_missing(redis.pcall('XPENDING', KEYS[1], GROUP, start, '+', count)) or {}
  for _, row in ipairs(rows) do
    local id, owner, idle, deliveries = unpack(row)
    local payload = entry_fields(KEYS[1], id)
    if payload then
      listed[#listed + 1] = {id, deliveries, payload, owner, idle >= tonumber(ARGV[1]) and 1 or 0}
    else
      -- The entry was deleted. If it stayed pending, it would be listed forever.
      redis.call('XACK', KEYS[1], GROUP, id)
    end
    start = '(' .. id
  end
until #listed > 0 or #rows < count
return listed
