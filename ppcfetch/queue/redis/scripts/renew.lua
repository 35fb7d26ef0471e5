-- Reset the idle time of each entry whose token is valid, and return the IDs of those entries.
-- JUSTID leaves the delivery count unchanged. Never add FORCE: it would revive an acknowledged entry.
-- KEYS stream
-- ARGV (id, consumer, deliveries)...
local renewed = {}
for i = 1, #ARGV, 3 do
  local id, consumer = ARGV[i], ARGV[i + 1]
  if owns(KEYS[1], id, consumer, ARGV[i + 2]) and entry_fields(KEYS[1], id) then
    redis.call('XCLAIM', KEYS[1], GROUP, consumer, 0, id, 'JUSTID')
    renewed[#renewed + 1] = id
  end
end
return renewed
