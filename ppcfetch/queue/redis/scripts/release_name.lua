-- Release the lock on a consumer name, if this process holds it.
-- KEYS name
-- ARGV process
if redis.call('GET', KEYS[1]) == ARGV[1] then redis.call('DEL', KEYS[1]) end
return 1
