package operator

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/redoubtdb/redoubt/internal/crypto/hooksign"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
	"github.com/redoubtdb/redoubt/server/webhook"
)

const noWebhook = roster.Refusal("there is no webhook: set one with `redoubt server set --webhook-url-file FILE`")

// completeWebhook returns the settings of a change, and what follows from them for the webhook.
func completeWebhook(was home.Amendments, settings map[string]string) (map[string]string, error) {
	if !slices.ContainsFunc(slices.Collect(maps.Keys(settings)), home.IsWebhookSetting) {
		return settings, nil
	}
	present, all := was.Webhook(), maps.Clone(settings)
	url, given := settings[home.WebhookURLSetting]
	if !given {
		url = present.URL
	}
	if url != present.URL {
		all[home.WebhookSinceSetting] = strconv.Itoa(present.Since + 1)
	}

	if url == "" {
		if settings[home.WebhookSecretSetting] != "" || settings[home.WebhookHeartbeatSetting] != "" {
			return nil, noWebhook
		}
		all[home.WebhookSecretSetting], all[home.WebhookHeartbeatSetting] = "", ""
		return all, nil
	}

	// Chat tools check no signature, so the operator need not choose a secret.
	if present.Secret == "" && settings[home.WebhookSecretSetting] == "" {
		all[home.WebhookSecretSetting] = hooksign.NewSecret()
	}
	return all, nil
}

// describeWebhook names the changes of the secrets, which describeValues cannot see.
func describeWebhook(was, next home.Webhook) (effects []string) {
	switch {
	case next.URL == was.URL && next.Secret != was.Secret:
		return []string{"The webhook's messages are signed with the new secret."}
	case next.URL == was.URL:
		return nil
	case next.URL == "":
		return []string{"The webhook and its secret are removed."}
	}

	effects = []string{"Notifications go to the new URL, beginning with the present conditions. `redoubt server test-webhook` tries it."}
	if strings.HasPrefix(strings.ToLower(next.URL), "http:") {
		effects = append(effects, "The URL does not use HTTPS, so it and the messages can be read on the network.")
	}
	return effects
}

// WebhookTest is the result of one server's test message.
type WebhookTest struct {
	Server string
	Err    error // nil: the receiver has accepted it
}

// TestWebhook has every server send a message, because any of them may have to. It needs no quorum.
func (in *Installation) TestWebhook(ctx context.Context) ([]WebhookTest, error) {
	s, secrets, err := in.distribute(ctx, anySurvey)
	if err != nil {
		return nil, err
	}
	if secrets.Webhook().URL == "" {
		return nil, noWebhook
	}

	ctx, cancel := context.WithTimeout(ctx, webhook.Timeout+timing.ChangeTimeout)
	defer cancel()
	machines := slices.DeleteFunc(slices.Clone(s.Machines), func(m roster.Machine) bool { return m.Removing })
	results := make([]WebhookTest, len(machines))
	var all sync.WaitGroup
	for i, m := range machines {
		results[i] = WebhookTest{Server: m.Name, Err: errors.New("it is down")}
		if s.Up(m) {
			all.Go(func() { _, results[i].Err = peer.TestWebhook.Call(ctx, in.peers, m, peer.None{}) })
		}
	}
	all.Wait()

	slices.SortFunc(results, func(a, b WebhookTest) int { return cmp.Compare(a.Server, b.Server) })
	return results, nil
}
