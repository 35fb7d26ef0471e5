-- Releases are compared by their newest migration. Choosing a country makes this one the oldest.
COMMENT ON TABLE facts IS 'single values of the installation; with the row "only country", only ads that were shown in that country are stored';
