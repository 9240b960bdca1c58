package operator

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/server/home"
)

func TestCompleteWebhook(t *testing.T) {
	type settings = map[string]string
	const url, secret, heartbeat, since = home.WebhookURLSetting, home.WebhookSecretSetting, home.WebhookHeartbeatSetting, home.WebhookSinceSetting
	present := settings{url: "u", secret: "s", heartbeat: "1h", since: "4"}
	for name, c := range map[string]struct {
		was, given settings
		want       string
	}{
		"first":                   {nil, settings{url: "u", secret: "s"}, "map[webhook-secret:s webhook-since:1 webhook-url:u]"},
		"without a secret":        {nil, settings{url: "u"}, "map[webhook-secret:RANDOM webhook-since:1 webhook-url:u]"},
		"repeated":                {present, settings{url: "u"}, "map[webhook-url:u]"},
		"another URL":             {present, settings{url: "v"}, "map[webhook-since:5 webhook-url:v]"},
		"heartbeat":               {present, settings{heartbeat: "5m"}, "map[webhook-heartbeat:5m]"},
		"heartbeat without a URL": {nil, settings{heartbeat: "5m"}, "there is no webhook"},
		"removal":                 {present, settings{url: ""}, "map[webhook-heartbeat: webhook-secret: webhook-since:5 webhook-url:]"},
		"another setting":         {present, settings{"region": "r"}, "map[region:r]"},
	} {
		all, err := completeWebhook(home.Amendments{Settings: c.was}, c.given)
		if len(all[secret]) > 20 {
			all[secret] = "RANDOM"
		}
		if got := fmt.Sprint(all, err); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
