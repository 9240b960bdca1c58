// Package webhook posts batches of changes to a URL, signed as Standard Webhooks says. One request is under way at a
// time and is repeated until it is taken, so changes arrive in order and none is left out.
//
// A URL's path and query may be secrets: messages name its host alone.
package webhook

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/redoubtdb/redoubt/internal/crypto/hooksign"
	"github.com/redoubtdb/redoubt/internal/net/backoff"
	"github.com/redoubtdb/redoubt/jobs/changes"
)

const (
	tryTimeout    = 30 * time.Second
	maxWait       = time.Minute
	maxRetryAfter = time.Hour
	maxAnswer     = 64 << 10 // that is read, to keep the connection
)

// Config says where changes go.
type Config struct {
	URL string
	// Secrets are separated by white space, each in base64 with or without "whsec_" before it. All of them sign.
	Secrets string
	// Plain allows http:// to another machine.
	Plain   bool
	Cluster string
	Shard   int
	Logger  *slog.Logger
	// Transport sends the requests; nil: http.DefaultTransport.
	Transport http.RoundTripper
}

// Sender posts to one URL.
type Sender struct {
	c       Config
	host    string
	signers hooksign.Signers
	client  *http.Client
}

// New makes no request. Error: changes.ErrOptions.
func New(c Config) (*Sender, error) {
	u, err := url.Parse(c.URL)
	if err != nil || u.Hostname() == "" || u.Scheme != "https" && u.Scheme != "http" {
		return nil, fmt.Errorf("%w: the webhook URL must have the form https://HOST/PATH", changes.ErrOptions)
	}
	if local := u.Hostname() == "localhost" || net.ParseIP(u.Hostname()).IsLoopback(); u.Scheme == "http" && !local && !c.Plain {
		return nil, fmt.Errorf("%w: http:// sends the data to %s unencrypted: use https://, or allow it with --webhook-plain", changes.ErrOptions, u.Host)
	}
	s := &Sender{c: c, host: u.Host, client: &http.Client{
		Timeout: tryTimeout, Transport: c.Transport,
		// A redirect would take the data elsewhere, or become a GET whose success says nothing.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}
	s.signers, err = hooksign.Parse(c.Secrets)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", changes.ErrOptions, err)
	}
	if len(s.signers) == 0 {
		return nil, fmt.Errorf("%w: a webhook needs a secret, in --webhook-secret-file or REDOUBT_WEBHOOK_SECRET; %s", changes.ErrOptions, hooksign.Advice)
	}
	return s, nil
}

// Send returns when the receiver has taken all of a batch, or has said that it is gone.
func (s *Sender) Send(ctx context.Context, b changes.Batch) error { return s.send(ctx, b.Changes) }

func (s *Sender) send(ctx context.Context, all []changes.Change) error {
	if len(all) == 0 {
		return nil
	}
	last, data := &all[len(all)-1], map[string]any{"cluster": s.c.Cluster, "changes": all}
	if last.Shard == nil { // else each change names its own
		data["shard"] = s.c.Shard
	}
	body := changes.JSON(map[string]any{"type": "redoubt.changes", "timestamp": last.Time, "data": data})
	// Receivers drop a message whose id they know, so other content must never have the same.
	id := fmt.Sprintf("msg_%.16x", sha256.Sum256(body))
	wait := backoff.Backoff{Most: maxWait}
	for {
		status, asked, err := s.post(ctx, id, body)
		switch {
		case status/100 == 2:
			return nil
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case status == http.StatusGone:
			return fmt.Errorf("the webhook at %s returned 410 Gone: it accepts no more changes", s.host)
		case status == http.StatusRequestEntityTooLarge && len(all) > 1:
			if err := s.send(ctx, all[:len(all)/2]); err != nil {
				return err
			}
			return s.send(ctx, all[len(all)/2:])
		case err == nil:
			err = fmt.Errorf("the webhook returned %d %s", status, http.StatusText(status))
		}
		pause := max(wait.Next(), asked)
		s.c.Logger.Warn("webhook delivery failed, retrying", "host", s.host, "position", all[0].Position, "bytes", len(body), "in", pause.Round(time.Millisecond), "err", err)
		if err := backoff.Sleep(ctx, pause); err != nil {
			return err
		}
	}
}

// post tries once, and returns the answer's status and how long it asks to wait.
func (s *Sender) post(ctx context.Context, id string, body []byte) (int, time.Duration, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, s.c.URL, bytes.NewReader(body))
	if err != nil {
		return 0, 0, withoutURL(err)
	}
	if err := s.signers.Sign(req.Header, id, time.Now(), body); err != nil {
		return 0, 0, err
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("User-Agent", "redoubt")
	resp, err := s.client.Do(req)
	if err != nil {
		return 0, 0, withoutURL(err)
	}
	defer resp.Body.Close()
	_, _ = io.CopyN(io.Discard, resp.Body, maxAnswer) // the status says all
	return resp.StatusCode, retryAfter(resp.Header.Get("Retry-After"), time.Now()), nil
}

func withoutURL(err error) error {
	var with *url.Error
	if errors.As(err, &with) {
		return with.Err
	}
	return err
}

func retryAfter(header string, now time.Time) time.Duration {
	var d time.Duration
	if seconds, err := strconv.ParseUint(header, 10, 32); err == nil {
		d = time.Duration(seconds) * time.Second
	} else if at, err := http.ParseTime(header); err == nil {
		d = at.Sub(now)
	}
	return min(max(d, 0), maxRetryAfter)
}
