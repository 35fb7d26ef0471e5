-- Return what `acquire` would find, without taking anything: the free calls over all egresses and
-- the ms until there is one, first without the reserve and then with it.
-- KEYS the egresses
-- ARGV calls per second or 0 for no limit, burst, reserve, 1 if a new bucket is full, trial ms
local rate, burst, trial_ms = tonumber(ARGV[1]), tonumber(ARGV[2]), tonumber(ARGV[5])
local UNLIMITED = 1000000
local result = {0, A_DAY_MS, 0, A_DAY_MS}
for _, key in ipairs(KEYS) do
  local state, now = load(key)
  local cooldown = breaker_wait(state, now, trial_ms)
  if rate > 0 then
    local is_new = state.at == 0
    if is_new and ARGV[4] == '1' then state.tokens = burst end
    fill(state, now, rate, burst)
    if is_new then store(key, state) end
  end
  for n, reserve in ipairs({0, tonumber(ARGV[3])}) do
    local wait = math.max(cooldown, rate > 0 and token_wait(state, rate, reserve) or 0)
    local calls = rate > 0 and math.floor(state.tokens - reserve + TOLERANCE) or UNLIMITED
    -- After a cooldown, only the trial call is allowed.
    if wait == 0 then result[2 * n - 1] = result[2 * n - 1] + (state.rest > 0 and 1 or math.max(calls, 1)) end
    result[2 * n] = math.min(result[2 * n], math.ceil(wait))
  end
end
return result
