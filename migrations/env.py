"""Runs the migrations on the connection that `infrastructure.database.migrate` hands over."""

from alembic import context

context.configure(
    connection=context.config.attributes["connection"],
    version_table_schema=context.config.attributes.get("version_schema"),
    on_version_apply=context.config.attributes.get("after_each", ()),
)
with context.begin_transaction():
    context.run_migrations()
