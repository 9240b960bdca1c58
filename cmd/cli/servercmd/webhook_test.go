package servercmd

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/pflag"
)

func TestReadWebhook(t *testing.T) {
	file := func(content string) string {
		path := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	key := "whsec_" + strings.Repeat("A", 32)
	for _, c := range []struct{ flag, value, want string }{
		{webhookURLFlag, file(" https://example.com/hook \r\n\n"), "map[webhook-url:https://example.com/hook] <nil>"},
		{webhookURLFlag, "none", "map[webhook-url:] <nil>"},
		{webhookURLFlag, "https://example.com/TOKEN", "give the name of a file"},
		{webhookURLFlag, "", "give the name of a file"},
		{webhookURLFlag, file(""), "the file is empty"},
		{webhookURLFlag, file("URL=https://example.com/TOKEN"), "it must contain only a URL"},
		{webhookSecretFlag, file(key + "\n" + key + "\n"), "map[webhook-secret:" + key + " " + key + "] <nil>"},
		{webhookSecretFlag, file("TOKEN"), "at least 24 bytes"},
		{"webhook-heartbeat", "5m", "map[webhook-heartbeat:5m] <nil>"},
		{"webhook-heartbeat", "1d", "map[webhook-heartbeat:1d] <nil>"},
		{"webhook-heartbeat", "0", "map[webhook-heartbeat:] <nil>"},
		{"webhook-heartbeat", "1s", "at least 10s"},
		{"webhook-heartbeat", "daily", "at least 10s"},
	} {
		set, settings := pflag.NewFlagSet("", pflag.ContinueOnError), map[string]string{}
		addWebhookFlags(set)
		if err := set.Set(c.flag, c.value); err != nil {
			t.Fatal(err)
		}
		err := readWebhook(set, settings)
		if got := fmt.Sprint(settings, " ", err); !strings.Contains(got, c.want) || strings.Contains(fmt.Sprint(err), "TOKEN") {
			t.Errorf("--%s %s: got %s, want %s", c.flag, c.value, got, c.want)
		}
	}
}
