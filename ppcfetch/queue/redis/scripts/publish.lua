-- Add a message for each job that has no live one; returns how many were added. A message in the
-- stream of another pool is replaced, even if it is held: no worker of the job's pool would see it.
-- KEYS live index, interactive, bulk
-- ARGV (job, pool, payload)...
local streams = {interactive = KEYS[2], bulk = KEYS[3]}
local added = 0
for i = 1, #ARGV, 3 do
  local job, pool, payload = ARGV[i], ARGV[i + 1], ARGV[i + 2]
  local stream, id = indexed_message(KEYS[1], streams, job)
  if stream ~= streams[pool] or not is_live(stream, id) then
    -- Add first: if Redis is full, the script fails here, before it has deleted the old message.
    local new_id = redis.call('XADD', streams[pool], '*', 'd', payload)
    redis.call('HSET', KEYS[1], job, pool .. '|' .. new_id)
    -- No worker should receive the old entry.
    if stream then ack_and_delete(stream, id) end
    added = added + 1
  end
end
return added
