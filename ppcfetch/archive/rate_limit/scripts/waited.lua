-- Note that pools wait for the rate limit.
-- KEYS an egress   ARGV the pools
for _, pool in ipairs(ARGV) do redis.call('HSET', KEYS[1], 'waited_' .. pool, math.floor(now_ms())) end
return 1
