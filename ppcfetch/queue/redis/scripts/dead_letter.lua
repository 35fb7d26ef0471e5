-- Move a delivery to the dead-letter stream. Returns 1, or 0 if its token is no longer valid.
-- KEYS live index, interactive, bulk, dead
-- ARGV pool, id, consumer, deliveries, job or '', raw, reason, max stream length
local streams = {interactive = KEYS[2], bulk = KEYS[3]}
local pool, id, job = ARGV[1], ARGV[2], ARGV[5]
local stream = streams[pool]
if not owns(stream, id, ARGV[3], ARGV[4]) then return 0 end
local now = redis.call('TIME')
local at_ms = now[1] .. string.format('%03d', math.floor(now[2] / 1000))
-- Add first: if Redis is full, the script fails here, and the delivery is kept.
redis.call('XADD', KEYS[4], 'MAXLEN', '~', ARGV[8], '*', 'job', job, 'raw', ARGV[6],
  'reason', ARGV[7], 'pool', pool, 'message', id, 'deliveries', ARGV[4], 'at_ms', at_ms)
ack_and_delete(stream, id)
unindex(KEYS[1], job, pool, id)
return 1
