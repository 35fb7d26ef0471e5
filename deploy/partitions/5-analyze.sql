-- Afterwards, run DROP TABLE ads_plain: it no longer receives writes.
ANALYZE ads;
