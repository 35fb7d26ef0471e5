-- Marks by which the site knows that a domain's page has changed. Additive.

CREATE TABLE revisions (
    domain text COLLATE "C" NOT NULL,
    mark text COLLATE "C" NOT NULL,
    CONSTRAINT revisions_pkey PRIMARY KEY (domain, mark)
);
COMMENT ON TABLE revisions IS 'the rows of a domain change with what its ads say; usually there is one';
COMMENT ON COLUMN revisions.domain IS 'empty for changes of advertisers, which concern any domain';
COMMENT ON COLUMN revisions.mark IS 'names the transaction';

-- With a counter, writers would wait for each other, and those of several domains could deadlock.
-- So each adds a mark of its own, and deletes the marks that nobody else is deleting.
CREATE FUNCTION revise() RETURNS trigger
    LANGUAGE plpgsql
    SET enable_seqscan TO 'off'
    AS $$
DECLARE
    own text := pg_current_xact_id() || ' ' || extract(epoch FROM now());
    changed text := '';
BEGIN
    IF TG_ARGV[0] = 'domain' THEN
        changed := coalesce(NEW.domain, OLD.domain);
    ELSIF TG_OP = 'INSERT' THEN
        -- The pages of an advertiser's other domains say what else it pays for.
        PERFORM FROM domain_advertisers
        WHERE advertiser_id = NEW.advertiser_id AND domain <> NEW.domain LIMIT 1;
        IF NOT FOUND THEN
            RETURN NULL;
        END IF;
    END IF;
    INSERT INTO revisions VALUES (changed, own) ON CONFLICT DO NOTHING;
    IF FOUND THEN
        DELETE FROM revisions WHERE domain = changed AND mark = ANY(ARRAY(
            SELECT mark FROM revisions WHERE domain = changed AND mark <> own FOR UPDATE SKIP LOCKED
        ));
    END IF;
    RETURN NULL;
END
$$;

CREATE TRIGGER revise AFTER INSERT OR UPDATE OR DELETE ON ad_content
    FOR EACH ROW EXECUTE FUNCTION revise('domain');
CREATE TRIGGER revise AFTER INSERT OR DELETE ON domain_advertisers
    FOR EACH ROW EXECUTE FUNCTION revise('all');
CREATE TRIGGER revise AFTER UPDATE ON advertisers
    FOR EACH ROW WHEN (OLD.name IS DISTINCT FROM NEW.name) EXECUTE FUNCTION revise('all');
