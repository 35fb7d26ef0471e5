-- Count a call over the first free egress and return {0, its number, clean, processes}, or return
-- {ms to wait, 0, 0, processes}. Clean is 1 if no egress has anything that a success would change.
-- KEYS counter of all egresses, processes, the egresses
-- ARGV calls per second or 0 for no limit, burst, reserve that bulk leaves, share kept for bulk,
--   1 for bulk, trial ms, name of the process, egress to look at first, 1 if a new bucket is full
local rate, burst, reserve, share = tonumber(ARGV[1]), tonumber(ARGV[2]), tonumber(ARGV[3]), tonumber(ARGV[4])
local is_bulk, trial_ms, first = ARGV[5] == '1', tonumber(ARGV[6]), tonumber(ARGV[8])
local EXACT = 0.00001  -- tokens are stored with six digits
local SEEN_EVERY, SEEN_FOR = 5, 3600

-- Return how long until there is a call for this pool.
local function lacking(state)
  local missing = (is_bulk and reserve or 0) + 1 - state.tokens
  if missing <= EXACT then return 0 end
  local room = math.max(1 - state.kept, 0)
  local needed = math.min(missing / (1 - share), missing + room)
  if is_bulk then needed = room <= EXACT and 0 or math.min(needed, room / share) end
  return needed / (rate * state.factor) * 1000
end

local function take(state)
  if is_bulk and state.kept >= 1 - EXACT then
    state.kept = math.max(state.kept - 1, 0)
  else
    state.tokens = math.max(state.tokens - 1, 0)
  end
end

-- Return how many processes called recently, this one included.
local function askers(now)
  local seconds = math.floor(now / 1000)
  local seen = tonumber(redis.call('ZSCORE', KEYS[2], ARGV[7]) or 0)
  if math.abs(seconds - seen) >= SEEN_EVERY then
    redis.call('ZADD', KEYS[2], seconds, ARGV[7])
    redis.call('ZREMRANGEBYSCORE', KEYS[2], '-inf', seconds - SEEN_FOR)
    redis.call('EXPIRE', KEYS[2], SEEN_FOR)
  end
  return redis.call('ZCARD', KEYS[2])
end

local count = #KEYS - 2
local shortest, chosen, chosen_key, number, rank
local is_clean = tonumber(redis.call('HGET', KEYS[1], 'failures') or 0) == 0
for step = 0, count - 1 do
  local n = (first + step) % count
  local key = KEYS[n + 3]
  local state, now = load(key)
  local wait = shut(state, now, trial_ms)
  if rate > 0 and wait == 0 then
    local is_new = state.at == 0
    if is_new and ARGV[9] == '1' then state.tokens = burst end
    if share == 0 then state.kept = 0 end
    fill(state, now, rate, burst, share)
    wait = lacking(state)
    -- One that was never used has to fill as well, or it always stays behind the others.
    if is_new then store(key, state) end
    if wait > 0 then redis.call('HSET', key, is_bulk and 'waited_bulk' or 'waited_interactive', math.floor(now)) end
  end
  if state.rest > 0 or state.failures > 0 or state.factor < 1 then is_clean = false end
  -- One that has rested comes first: somebody has to find out whether it works again.
  local own = state.rest > 0 and math.huge or state.tokens
  if wait == 0 and (not chosen or own > rank) then
    chosen, chosen_key, number, rank = state, key, n, own
  end
  shortest = math.min(shortest or wait, wait)
end

if not chosen then return {math.ceil(shortest), 0, 0, askers(now_ms())} end
if rate > 0 then take(chosen) end
if chosen.rest > 0 then chosen.trial = now_ms() end
if rate > 0 or chosen.rest > 0 then store(chosen_key, chosen) end
return {0, number, is_clean and 1 or 0, askers(now_ms())}
