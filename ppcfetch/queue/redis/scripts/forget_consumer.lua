-- Remove a consumer that holds nothing, has been idle long enough and whose name is free:
-- removing one that holds entries would lose them.
-- Returns 1, 0 if unknown, -1 if it holds some, -2 if its name is used, -3 if active recently.
-- KEYS stream, name   ARGV consumer, idle ms
for _, row in ipairs(unless_absent(redis.pcall('XINFO', 'CONSUMERS', KEYS[1], GROUP)) or {}) do
  local info = {}
  for i = 1, #row, 2 do info[row[i]] = row[i + 1] end
  if info['name'] == ARGV[1] then
    if info['pending'] > 0 then return -1 end
    if redis.call('EXISTS', KEYS[2]) == 1 then return -2 end
    if info['idle'] < tonumber(ARGV[2]) then return -3 end
    redis.call('XGROUP', 'DELCONSUMER', KEYS[1], GROUP, ARGV[1])
    return 1
  end
end
return 0
