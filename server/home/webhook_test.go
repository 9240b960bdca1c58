package home

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

var withWebhook = Secrets{Amendments: Amendments{Settings: map[string]string{
	WebhookURLSetting: "https://example.com/TOKEN", WebhookSecretSetting: "TOKEN2", WebhookHeartbeatSetting: "1h", WebhookSinceSetting: "3",
}}}

// Shared becomes the arguments of processes, and Values is printed.
func TestWebhookStaysSecret(t *testing.T) {
	shared := withWebhook.Amend(Shared{})
	if shown := fmt.Sprint(withWebhook.Values(shared)); shared != (Shared{}) || strings.Contains(shown, "TOKEN") {
		t.Errorf("%+v and %s", shared, shown)
	}
}

func TestRebuildKeepsTheWebhook(t *testing.T) {
	want := Webhook{URL: "https://example.com/TOKEN", Secret: "TOKEN2", Heartbeat: time.Hour, Since: 3}
	if got := Rebuilt(withWebhook, "", Secrets{}, Shared{}).Webhook(); got != want {
		t.Errorf("got %+v", got)
	}
}
