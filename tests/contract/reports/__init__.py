"""The parts of client reports that read PostgreSQL."""
