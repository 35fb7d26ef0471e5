-- Scan part of the live index, and drop the jobs whose message is no longer in a stream.
-- Returns the cursor from which to continue, or 0 at the end.
-- KEYS live index, interactive, bulk
-- ARGV cursor, count
local streams = {interactive = KEYS[2], bulk = KEYS[3]}
local scan = redis.call('HSCAN', KEYS[1], ARGV[1], 'COUNT', ARGV[2])
for i = 1, #scan[2], 2 do
  local stream, id = indexed_message(KEYS[1], streams, scan[2][i])
  if not (stream and entry_fields(stream, id)) then redis.call('HDEL', KEYS[1], scan[2][i]) end
end
return scan[1]
