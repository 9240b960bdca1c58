package servercmd

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/redoubtdb/redoubt/cmd/cli/usage"
	"github.com/redoubtdb/redoubt/internal/crypto/hooksign"
	"github.com/redoubtdb/redoubt/internal/text/moment"
	"github.com/redoubtdb/redoubt/internal/text/textfile"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/operator"
	"github.com/redoubtdb/redoubt/server/webhook"
)

// The URL and the secret come from files, because other users can read a command line.
const (
	webhookURLFlag    = "webhook-url-file"
	webhookSecretFlag = "webhook-secret-file"

	minHeartbeat = 10 * time.Second
)

func addWebhookFlags(set *pflag.FlagSet) {
	set.String(webhookURLFlag, "", "file with the URL that is notified of conditions and important events; or none to remove the webhook")
	set.String(webhookSecretFlag, "", "file with the secrets that sign the notifications, in base64 (initially a random one)")
	set.String(home.WebhookHeartbeatSetting, "", fmt.Sprintf("time between heartbeats to the webhook, at least %v; 0 disables them (initially 0)", minHeartbeat))
}

// readWebhook adds the given settings of the webhook to settings.
func readWebhook(set *pflag.FlagSet, settings map[string]string) (err error) {
	for _, f := range []struct {
		flag, setting string
		parse         func(string) (string, error)
	}{
		{webhookURLFlag, home.WebhookURLSetting, readWebhookURL},
		{webhookSecretFlag, home.WebhookSecretSetting, readWebhookSecret},
		{home.WebhookHeartbeatSetting, home.WebhookHeartbeatSetting, parseHeartbeat},
	} {
		if !set.Changed(f.flag) {
			continue
		}
		settings[f.setting], err = f.parse(set.Lookup(f.flag).Value.String())
		if err != nil {
			return fmt.Errorf("--%s: %w", f.flag, err)
		}
	}
	return nil
}

func readWebhookURL(path string) (string, error) {
	if path == "none" {
		return "", nil
	}
	url, err := readSecretFile(path)
	if err != nil {
		return "", err
	}
	return url, webhook.CheckURL(url)
}

func readWebhookSecret(path string) (string, error) {
	secrets, err := readSecretFile(path)
	if err != nil {
		return "", err
	}
	_, err = hooksign.Parse(secrets)
	return secrets, err
}

// readSecretFile returns a file's words, separated by spaces. It does not name a file that it cannot open, because the
// secret itself may have been given in its place.
func readSecretFile(path string) (string, error) {
	text, err := textfile.Read(path)
	if failure, ok := errors.AsType[*fs.PathError](err); ok {
		return "", fmt.Errorf("%w: give the name of a file that contains the value, or /dev/stdin", failure.Err)
	} else if err != nil {
		return "", err
	}

	words := strings.Fields(string(text))
	if len(words) == 0 {
		return "", errors.New("the file is empty")
	}
	return strings.Join(words, " "), nil
}

func parseHeartbeat(text string) (string, error) {
	if text == "" {
		return "", nil
	}
	every, err := moment.ParseDuration(text)
	switch {
	case err == nil && every == 0:
		return "", nil
	case err != nil || every < minHeartbeat:
		return "", fmt.Errorf("it must be 0, or a duration of at least %v, such as 5m", minHeartbeat)
	}
	return text, nil
}

func newTestWebhook() *cobra.Command {
	cmd := &cobra.Command{
		Use: "test-webhook", Short: "Send a test message to the webhook from every server", Args: usage.NoArgs,
		Long: `Has every server send one message to the webhook, because any of them may have to send a
notification. It prints each result, and fails unless all messages were accepted. It
works while etcd has no quorum. "redoubt server set --webhook-url-file" sets the webhook.`,
		Example: "  redoubt server test-webhook",
	}
	return onInstallation(cmd, func(ctx context.Context, in *operator.Installation, _ []string) error {
		results, err := in.TestWebhook(ctx)
		if err != nil {
			return err
		}

		failed := 0
		for _, r := range results {
			outcome := "delivered"
			if r.Err != nil {
				outcome = "not delivered: " + r.Err.Error()
				failed++
			}
			fmt.Fprintf(cmd.OutOrStdout(), "Server %s: %s.\n", r.Server, outcome)
		}
		if failed > 0 {
			return fmt.Errorf("%d of %d test messages were not delivered", failed, len(results))
		}
		return nil
	})
}
