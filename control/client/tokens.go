package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/text/textfile"
)

// TokenSource is asked for the token of each request: an ID token may live for less time
// than an operation takes.
type TokenSource func(context.Context) (wire.Secret, error)

// TokenFile reads the token from a file each time, which Kubernetes, say, keeps fresh.
func TokenFile(path string) TokenSource {
	return func(context.Context) (wire.Secret, error) {
		b, err := os.ReadFile(path)
		if err == nil {
			b, err = textfile.Decode(b)
		}
		if err != nil {
			return "", fmt.Errorf("read the token: %w", err)
		}
		words := strings.Fields(string(b))
		if len(words) != 1 {
			return "", fmt.Errorf("%s must contain only a token", path)
		}
		return wire.Secret(words[0]), nil
	}
}

// gitHubTokenFor is how long one of GitHub's is used; they last five minutes.
const gitHubTokenFor = time.Minute

// GitHubActions asks the runner of this job for ID tokens with an audience.
func GitHubActions(audience string) TokenSource {
	var (
		mu    sync.Mutex
		token wire.Secret
		got   time.Time
	)
	return func(ctx context.Context) (wire.Secret, error) {
		mu.Lock()
		defer mu.Unlock()
		if time.Since(got) >= gitHubTokenFor {
			fresh, err := askGitHub(ctx, audience)
			if err != nil {
				return "", fmt.Errorf("get an ID token from GitHub Actions: %w", err)
			}
			token, got = fresh, time.Now()
		}
		return token, nil
	}
}

func askGitHub(ctx context.Context, audience string) (wire.Secret, error) {
	u, err := url.Parse(os.Getenv("ACTIONS_ID_TOKEN_REQUEST_URL"))
	if err != nil || u.Host == "" {
		return "", errors.New("ACTIONS_ID_TOKEN_REQUEST_URL is not set: give the job `permissions: id-token: write`")
	}
	q := u.Query()
	q.Set("audience", audience)
	u.RawQuery = q.Encode()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, u.String(), nil)
	if err != nil {
		return "", err
	}
	req.Close = true
	req.Header.Set("Authorization", "Bearer "+os.Getenv("ACTIONS_ID_TOKEN_REQUEST_TOKEN"))
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return "", err
	}
	defer resp.Body.Close()
	var answer struct {
		Value wire.Secret `json:"value"`
	}
	if resp.StatusCode != http.StatusOK || json.NewDecoder(io.LimitReader(resp.Body, maxAnswer)).Decode(&answer) != nil || answer.Value == "" {
		return "", fmt.Errorf("the response (%s) contains no token", resp.Status)
	}
	return answer.Value, nil
}
