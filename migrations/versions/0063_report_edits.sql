CREATE TABLE report_presets (
    list_id bigint NOT NULL,
    domain text COLLATE "C" NOT NULL,
    name text NOT NULL DEFAULT '',
    pins text[] COLLATE "C" NOT NULL DEFAULT '{}',
    PRIMARY KEY (list_id, domain),
    FOREIGN KEY (list_id, domain) REFERENCES list_domains (list_id, domain) ON DELETE CASCADE
);
COMMENT ON TABLE report_presets IS 'what the reports of a list call a domain, and its pinned offers';

ALTER TABLE reports ADD COLUMN edits jsonb;
COMMENT ON COLUMN reports.edits IS 'see ppcfetch/reports/edits.py; null in links of earlier releases';

ALTER TABLE report_choices ADD COLUMN draft jsonb;
COMMENT ON COLUMN report_choices.draft IS 'the choices that hold for one period only';
