-- Comes before each script of the rate limit. One hash per egress:
--   tokens, at        the bucket, and when it was last filled
--   factor            the fraction of the full rate that can be used, normally 1
--   opened, rest      when the breaker opened, and the cooldown's length (0 while it is closed)
--   trial             when one call was allowed to find out whether the breaker can close
--   opens, failures   how often it opened, and how many calls failed, in a row
--   waited_<pool>     when a job of that pool last had to wait for a token
--   why               the reason for the last cooldown, until the rate has recovered; the only text
-- One hash for all egresses: failures, how many calls in a row failed over any of them.
-- Times are milliseconds of Redis' clock, which can also be set back.
local A_DAY_MS = 86400000
local TOLERANCE = 0.00001  -- tokens are stored with six digits
local DEFAULTS = {tokens = 1, at = 0, factor = 1, opened = 0, rest = 0, trial = 0, opens = 0, failures = 0}

local instant

-- Return the same time throughout a script.
local function now_ms()
  if not instant then
    local now = redis.call('TIME')
    instant = now[1] * 1000 + now[2] / 1000
  end
  return instant
end

local function store(key, state)
  local flat = {}
  for name in pairs(DEFAULTS) do
    flat[#flat + 1] = name
    flat[#flat + 1] = string.format('%.6f', state[name])
  end
  redis.call('HSET', key, unpack(flat))
  redis.call('PEXPIRE', key, math.max(A_DAY_MS, 2 * math.ceil(state.rest)))
end

-- Return the state of an egress, and the time. A time in the future was stored before the clock was
-- set back. It becomes now, or a cooldown would last until the clock has caught up.
local function load(key)
  local state, now, is_ahead = {}, now_ms(), false
  for name, value in pairs(DEFAULTS) do state[name] = value end
  local stored = redis.call('HGETALL', key)
  for i = 1, #stored, 2 do
    if DEFAULTS[stored[i]] then state[stored[i]] = tonumber(stored[i + 1]) end
  end
  for _, name in ipairs({'at', 'opened', 'trial'}) do
    if state[name] > now then state[name], is_ahead = now, true end
  end
  if is_ahead then store(key, state) end
  return state, now
end

-- Return the time left of the egress's cooldown.
local function cooldown_left(state, now)
  return math.max(state.opened + state.rest - now, 0)
end

-- Return how long to wait for the end of a cooldown or of another call's trial.
local function breaker_wait(state, now, trial_ms)
  local cooldown = cooldown_left(state, now)
  if cooldown > 0 or state.rest == 0 or state.trial == 0 then return cooldown end
  return math.max(state.trial + trial_ms - now, 0)
end

-- Add what has accrued to the bucket.
local function fill(state, now, rate, burst)
  if state.at == 0 then state.at = now end
  state.tokens = math.min(burst, state.tokens + (now - state.at) / 1000 * rate * state.factor)
  state.at = now
end

-- Return how long until the bucket has a whole token beyond `reserve`.
local function token_wait(state, rate, reserve)
  local missing = reserve + 1 - state.tokens
  return missing <= TOLERANCE and 0 or missing / (rate * state.factor) * 1000
end
