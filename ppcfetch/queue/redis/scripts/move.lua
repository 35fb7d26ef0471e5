-- Replace each delivery whose token is valid with a new message in the target pool. If the job
-- already has another live message, only end the delivery. Returns how many deliveries were ended.
-- KEYS live index, interactive, bulk
-- ARGV target, (pool, id, consumer, deliveries, job or '', payload)...
local streams = {interactive = KEYS[2], bulk = KEYS[3]}
local target = ARGV[1]
local moved = 0
for i = 2, #ARGV, 6 do
  local pool, id, job = ARGV[i], ARGV[i + 1], ARGV[i + 4]
  local stream = streams[pool]
  if owns(stream, id, ARGV[i + 2], ARGV[i + 3]) then
    local live_stream, live_id = indexed_message(KEYS[1], streams, job)
    local names_another = live_stream and not (live_stream == stream and live_id == id)
    if not (names_another and is_live(live_stream, live_id)) then
      -- Add first: if Redis is full, the script fails here, before it has deleted the old message.
      local new_id = redis.call('XADD', streams[target], '*', 'd', ARGV[i + 5])
      if job ~= '' then redis.call('HSET', KEYS[1], job, target .. '|' .. new_id) end
    end
    ack_and_delete(stream, id)
    moved = moved + 1
  end
end
return moved
