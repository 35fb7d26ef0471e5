-- Remove an idle consumer from the group. One with pending entries stays, or they would be lost.
-- Returns 1 if removed, 0 if unknown, -1 if it has pending entries, -2 if a process has locked its
-- name, and -3 if it was active recently.
-- KEYS stream, name
-- ARGV consumer, idle ms
for _, row in ipairs(nil_if_missing(redis.pcall('XINFO', 'CONSUMERS', KEYS[1], GROUP)) or {}) do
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
