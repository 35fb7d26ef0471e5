-- A subscription says once that a brand alert is paused.

ALTER TABLE subscriptions ADD COLUMN alert_ids bigint[] NOT NULL DEFAULT '{}';

COMMENT ON COLUMN subscriptions.alert_ids IS
    'The brand alerts (brand_alerts.id) whose findings this subscription sends. A paused alert'
    ' stays in the array until a notification has said that it is paused.';

-- Alerts may be paused already. Workers remove those that a subscription's list does not cover.
UPDATE subscriptions
SET alert_ids = ARRAY(SELECT id FROM brand_alerts WHERE user_id = subscriptions.user_id ORDER BY id)
WHERE user_id IN (SELECT user_id FROM brand_alerts);
