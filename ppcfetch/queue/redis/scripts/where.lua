-- Locate a job's live message. Returns {'pool|id', owner, idle ms, deliveries}, or nil if there is
-- none. The owner of an unread message is ''.
-- KEYS live index, interactive, bulk
-- ARGV job
local streams = {interactive = KEYS[2], bulk = KEYS[3]}
local stream, id = indexed_message(KEYS[1], streams, ARGV[1])
if not (stream and is_live(stream, id)) then return false end
local entry = pending_entry(stream, id) or {owner = '', idle = 0, deliveries = 0}
return {redis.call('HGET', KEYS[1], ARGV[1]), entry.owner, entry.idle, entry.deliveries}
