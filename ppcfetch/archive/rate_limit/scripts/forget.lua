-- Forget buckets, cooldowns and failures.
-- KEYS counter of all egresses, the egresses
for _, key in ipairs(KEYS) do redis.call('DEL', key) end
return 1
