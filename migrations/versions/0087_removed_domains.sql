CREATE TABLE removed_list_domains (
    list_id bigint NOT NULL REFERENCES lists ON DELETE CASCADE,
    domain text COLLATE "C" NOT NULL,
    PRIMARY KEY (list_id, domain)
);

COMMENT ON TABLE removed_list_domains IS 'One row is a domain that was once removed from a list, and may have been added again. The list''s client reports hide its advertisers unless the domain is ticked as a rival.';

-- Secret links are the only record of earlier removals.
INSERT INTO removed_list_domains (list_id, domain)
SELECT list_id, unnest(rivals) FROM reports
EXCEPT SELECT list_id, domain FROM list_domains;

-- Before 0.17.0, a rival that became a client stayed ticked in the reports to other clients.
UPDATE report_choices chosen SET rivals = ARRAY(
    SELECT rival FROM unnest(chosen.rivals) WITH ORDINALITY AS listed (rival, place)
    WHERE NOT EXISTS (
        SELECT FROM list_domains
        WHERE list_id = chosen.list_id AND domain = rival AND NOT is_rival AND (
            -- A list without roles has only clients, and its author ticks several of them on
            -- purpose. There, a domain is taken for a real client only if it gets reports too.
            EXISTS (SELECT FROM list_domains WHERE list_id = chosen.list_id AND is_rival)
            OR cardinality(chosen.rivals) = 1
            OR EXISTS (SELECT FROM report_choices WHERE list_id = chosen.list_id AND client = rival)
            OR EXISTS (SELECT FROM reports WHERE list_id = chosen.list_id AND client = rival)
        )
    )
    ORDER BY place
);
