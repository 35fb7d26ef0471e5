-- While the statistics lack a domain, every index that begins with `domain` seems as cheap as
-- these, and the planner may read all of the domain's events for each topic. No other index serves
-- `domain || ''`, and a search in one of these two does not imply the condition of the other.
DROP INDEX events_by_topic, events_by_old_topic;

CREATE INDEX events_by_topic ON events ((domain || ''), CAST(move ->> 'topic' AS integer), day, id)
WHERE move ->> 'topic' IS NOT NULL;
CREATE INDEX events_by_old_topic ON events (
    (domain || ''), CAST(move ->> 'old_topic' AS integer), day
)
WHERE move ->> 'old_topic' IS NOT NULL;

COMMENT ON INDEX events_by_topic IS 'search with domain || '''', so that no other index can be chosen';
COMMENT ON INDEX events_by_old_topic IS 'see events_by_topic';
