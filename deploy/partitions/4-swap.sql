-- Wait for running statements, at most 2 seconds, and rename the tables.
BEGIN;
SET LOCAL lock_timeout = '2s';
LOCK TABLE ads, ads_parted IN ACCESS EXCLUSIVE MODE;
DROP TRIGGER mirror_added ON ads;
DROP TRIGGER mirror_changed ON ads;
DROP TRIGGER mirror_refuses ON ads;
DROP FUNCTION mirror_ads, keep_ads;
DROP PROCEDURE copy_ads;
ALTER TABLE ads RENAME TO ads_plain;
ALTER INDEX ads_pkey RENAME TO ads_plain_pkey;
ALTER INDEX ads_by_advertiser RENAME TO ads_plain_by_advertiser;
ALTER INDEX ads_by_first_shown RENAME TO ads_plain_by_first_shown;
ALTER INDEX ads_by_last_shown RENAME TO ads_plain_by_last_shown;
ALTER INDEX ads_by_resumption RENAME TO ads_plain_by_resumption;
ALTER TABLE ads_parted RENAME TO ads;
ALTER INDEX ads_parted_pkey RENAME TO ads_pkey;
ALTER INDEX ads_parted_by_advertiser RENAME TO ads_by_advertiser;
ALTER INDEX ads_parted_by_first_shown RENAME TO ads_by_first_shown;
ALTER INDEX ads_parted_by_last_shown RENAME TO ads_by_last_shown;
ALTER INDEX ads_parted_by_resumption RENAME TO ads_by_resumption;
CREATE TRIGGER inherit_content AFTER INSERT ON ads
    REFERENCING NEW TABLE AS added FOR EACH STATEMENT EXECUTE FUNCTION inherit_content();
CREATE TRIGGER note_pause AFTER UPDATE OF resumed_after ON ads FOR EACH ROW
WHEN (
    NEW.resumed_after >= OLD.last_shown + interval '7 days'
    AND NEW.last_shown >= OLD.last_shown + interval '7 days'
)
EXECUTE FUNCTION note_pause();
-- Other people's views and foreign keys would stay with the old table, which gets no more ads.
DO $$
DECLARE
    stranded constant text := (
        SELECT string_agg(DISTINCT name, ', ') FROM (
            SELECT format('the view %s', ev_class::regclass)
            FROM pg_depend JOIN pg_rewrite ON (classid, objid) = (pg_rewrite.tableoid, oid)
            WHERE refobjid = 'ads_plain'::regclass
            UNION ALL
            SELECT format('the foreign key %I of %s', conname, conrelid::regclass)
            FROM pg_constraint WHERE confrelid = 'ads_plain'::regclass
        ) dependants (name)
    );
BEGIN
    IF stranded IS NOT NULL THEN
        RAISE EXCEPTION 'nothing was swapped, because these would keep the old table: %', stranded
        USING HINT = 'Drop them, repeat this step, and create them again.';
    END IF;
END
$$;
COMMIT;
