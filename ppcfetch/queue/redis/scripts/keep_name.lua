-- Acquire or renew the lock on a consumer name. Returns 1, or 0 if another process holds it.
-- KEYS name
-- ARGV process, lease ms
local owner = redis.call('GET', KEYS[1])
if not owner then
  redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])
elseif owner == ARGV[1] then
  redis.call('PEXPIRE', KEYS[1], ARGV[2])
else
  return 0
end
return 1
