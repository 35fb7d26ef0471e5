-- Create the new table, and triggers that mirror writes into it. Until the swap, ads cannot be
-- deleted, so `ppcfetch forget` fails. For another number of partitions, change 15 and 16.
BEGIN;
SET LOCAL lock_timeout = '2s';
CREATE TABLE ads_parted (
    LIKE ads INCLUDING DEFAULTS INCLUDING COMMENTS INCLUDING STORAGE INCLUDING COMPRESSION,
    CONSTRAINT ads_parted_pkey PRIMARY KEY (domain, advertiser_id, creative_id)
) PARTITION BY HASH (domain);
CREATE INDEX ads_parted_by_advertiser ON ads_parted (advertiser_id, creative_id);
CREATE INDEX ads_parted_by_first_shown ON ads_parted
    (format, domain, first_shown DESC NULLS LAST, advertiser_id, creative_id);
CREATE INDEX ads_parted_by_last_shown ON ads_parted
    (format, domain, last_shown DESC NULLS LAST, advertiser_id, creative_id);
CREATE INDEX ads_parted_by_resumption ON ads_parted (domain, resumed_after)
    WHERE resumed_after IS NOT NULL;
DO $$
BEGIN
    FOR part IN 0..15 LOOP
        EXECUTE format(
            'CREATE TABLE ads_p%s PARTITION OF ads_parted FOR VALUES WITH (MODULUS 16, REMAINDER %s)',
            lpad(part::text, 2, '0'), part
        );
    END LOOP;
    -- LIKE copies the comments of the columns, but not that of the table.
    EXECUTE format('COMMENT ON TABLE ads_parted IS %L', obj_description('ads'::regclass, 'pg_class'));
END
$$;

-- Give the new table the same rights as ads, instead of the server's default privileges.
DO $$
DECLARE
    statement text;
BEGIN
    FOR statement IN
        SELECT DISTINCT format('REVOKE ALL ON %s FROM %s', relid,
            coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC'))
        FROM pg_partition_tree('ads_parted') JOIN pg_class ON oid = relid, aclexplode(relacl)
        WHERE grantee <> relowner
    LOOP
        EXECUTE statement;
    END LOOP;
    FOR statement IN
        SELECT format('GRANT %s %s ON ads_parted TO %s', privilege_type, columns,
            coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC'))
        FROM (
            SELECT '', relacl FROM pg_class WHERE oid = 'ads'::regclass
            UNION ALL
            SELECT format('(%I)', attname), attacl FROM pg_attribute
            WHERE attrelid = 'ads'::regclass AND NOT attisdropped
        ) rights (columns, acl), aclexplode(acl)
    LOOP
        EXECUTE statement;
    END LOOP;
END
$$;

CREATE FUNCTION mirror_ads() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    INSERT INTO ads_parted SELECT * FROM written
    ON CONFLICT (domain, advertiser_id, creative_id) DO UPDATE SET
        format = excluded.format,
        first_shown = excluded.first_shown, last_shown = excluded.last_shown,
        days_shown = excluded.days_shown, preview_kind = excluded.preview_kind,
        preview_url = excluded.preview_url, preview_width = excluded.preview_width,
        preview_height = excluded.preview_height, first_fetch_id = excluded.first_fetch_id,
        last_fetch_id = excluded.last_fetch_id, changed_fetch_id = excluded.changed_fetch_id,
        resumed_after = excluded.resumed_after;
    RETURN NULL;
END
$$;
CREATE TRIGGER mirror_added AFTER INSERT ON ads
    REFERENCING NEW TABLE AS written FOR EACH STATEMENT EXECUTE FUNCTION mirror_ads();
CREATE TRIGGER mirror_changed AFTER UPDATE ON ads
    REFERENCING NEW TABLE AS written FOR EACH STATEMENT EXECUTE FUNCTION mirror_ads();

CREATE FUNCTION keep_ads() RETURNS trigger LANGUAGE plpgsql AS $$
BEGIN
    RAISE EXCEPTION 'ads are being copied: delete them afterwards';
END
$$;
CREATE TRIGGER mirror_refuses BEFORE DELETE OR TRUNCATE ON ads
    FOR EACH STATEMENT EXECUTE FUNCTION keep_ads();
COMMIT;
