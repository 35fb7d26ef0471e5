-- Take over pending entries whose token is unchanged, so that only one of two workers can win.
-- Without JUSTID, XCLAIM increments the delivery count, which invalidates the old token.
-- Returns {{id, deliveries, fields}...}.
-- KEYS stream
-- ARGV consumer, (id, owner, deliveries)...
local claimed = {}
for i = 2, #ARGV, 3 do
  local id, deliveries = ARGV[i], tonumber(ARGV[i + 2])
  if owns(KEYS[1], id, ARGV[i + 1], deliveries) and entry_fields(KEYS[1], id) then
    local entry = redis.call('XCLAIM', KEYS[1], GROUP, ARGV[1], 0, id)[1]
    claimed[#claimed + 1] = {id, deliveries + 1, entry[2]}
  end
end
return claimed
