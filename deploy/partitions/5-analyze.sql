-- Afterwards, run DROP TABLE ads_plain: it no longer receives writes.
--
-- From now on, set storage parameters on the partitions. For a new index, run CREATE INDEX
-- CONCURRENTLY on each partition, then CREATE INDEX ... ON ONLY ads, and attach them. Unique keys
-- must include the domain. A page write takes about 60 locks, and up to one more for each advertiser
-- of new ads, so more partitions need a higher max_locks_per_transaction.
ANALYZE ads;
