ALTER TABLE domains ADD COLUMN may_be_cut_since timestamptz;

COMMENT ON COLUMN domains.may_be_cut_since IS
    'The time of the domain''s first complete check, if Google''s list ended on a full page, such as '
    'after 200 of "200 to 300" ads, and no later check has shown whether more ads follow. Otherwise '
    'null. It has no meaning unless stays_short is true.';
COMMENT ON COLUMN domains.stays_short IS
    'True if Google''s list of the domain''s ads keeps breaking off, or may have been cut (see '
    'may_be_cut_since), so that counts of its ads are lower bounds. A check that reads the whole '
    'list resets it.';
