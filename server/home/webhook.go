package home

import (
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/internal/text/moment"
)

// The settings of a revision that hold the webhook. They are no field of Amendments, because a server of an earlier
// version keeps a setting that it does not know, but would drop a field from the next revision.
const (
	WebhookURLSetting       = "webhook-url"    // a secret
	WebhookSecretSetting    = "webhook-secret" // a secret
	WebhookHeartbeatSetting = "webhook-heartbeat"
	WebhookSinceSetting     = "webhook-since"
)

// Hidden is shown in place of a secret that is set.
const Hidden = "(hidden)"

// IsWebhookSetting reports whether a setting belongs to the webhook.
func IsWebhookSetting(name string) bool { return strings.HasPrefix(name, "webhook-") }

// NeedsRestart reports whether processes read a setting only when they start.
func NeedsRestart(name string) bool { return name != MovesSetting && !IsWebhookSetting(name) }

// Shown returns what output and the audit log may have of a setting's value.
func Shown(name, value string) string {
	if value != "" && (name == WebhookURLSetting || name == WebhookSecretSetting) {
		return Hidden
	}
	return value
}

// Webhook is where the installation sends notifications.
type Webhook struct {
	URL       string        // empty: there is none
	Secret    string        // one or more, as hooksign.Parse takes them
	Heartbeat time.Duration // 0: none
	// Since rises with each change of the URL, and so identifies the receiver without revealing it.
	Since int
}

// Webhook returns that of the revision.
func (a Amendments) Webhook() Webhook {
	// `redoubt server set` has checked both values. One that is absent is 0.
	heartbeat, _ := moment.ParseDuration(a.Settings[WebhookHeartbeatSetting])
	since, _ := strconv.Atoi(a.Settings[WebhookSinceSetting])
	return Webhook{URL: a.Settings[WebhookURLSetting], Secret: a.Settings[WebhookSecretSetting], Heartbeat: heartbeat, Since: since}
}
