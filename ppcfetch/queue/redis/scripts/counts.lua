-- Count one pool's entries. Returns {unread, pending, read but not pending}.
-- Redis's own `lag` is wrong or missing after deletions, so count the few entries that were read.
-- KEYS stream
local last = last_delivered(KEYS[1])
local read, start = 0, '-'
repeat
  local entries = redis.call('XRANGE', KEYS[1], start, last, 'COUNT', BATCH_SIZE)
  read = read + #entries
  start = entries[1] and '(' .. entries[#entries][1]
until #entries < BATCH_SIZE
local summary = nil_if_missing(redis.pcall('XPENDING', KEYS[1], GROUP)) or {0}
return {redis.call('XLEN', KEYS[1]) - read, summary[1], math.max(read - summary[1], 0)}
