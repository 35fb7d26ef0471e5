-- Scan up to `count` entries after an ID, and list those that are unread or pending.
-- Returns {{{id, owner or '', deliveries, fields}...}, ID after which to continue or 0-0 at the end}.
-- KEYS stream
-- ARGV after, count
local last, listed, after = last_delivered(KEYS[1]), {}, ARGV[1]
local entries = redis.call('XRANGE', KEYS[1], '(' .. after, '+', 'COUNT', ARGV[2])
for _, entry in ipairs(entries) do
  after = entry[1]
  if is_after(after, last) then
    listed[#listed + 1] = {after, '', 0, entry[2]}
  else
    local held = pending_entry(KEYS[1], after)
    if held then listed[#listed + 1] = {after, held.owner, held.deliveries, entry[2]} end
  end
end
return {listed, #entries < tonumber(ARGV[2]) and '0-0' or after}
