package endpoint

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/redoubtdb/redoubt/internal/crypto/idtoken"
	"github.com/redoubtdb/redoubt/relay"
)

// SidecarLogin makes a Sidecar log every client in with an ID token. Any process that can reach its port gets that login.
type SidecarLogin struct {
	User string
	// Token returns the newest token, and perhaps why there is no newer one. It must not wait for the network.
	Token func() (string, error)
}

// CheckLogin returns why a Sidecar with these settings must not log its clients in.
func (cfg SidecarConfig) CheckLogin() error {
	host, _, _ := net.SplitHostPort(cmp.Or(cfg.Listen, DefaultSidecarListen)) // a malformed address is not loopback
	ip, _ := netip.ParseAddr(host)
	switch {
	case cfg.NodeTLS == nil:
		return errors.New("a token is sent only over verified TLS: add --node-ca or --node-tls")
	case !ip.IsLoopback() && host != "localhost":
		return errListensBeyondLoopback
	}
	return nil
}

var errListensBeyondLoopback = errors.New("every client gets this login, so --listen must be a loopback address, such as " + DefaultSidecarListen)

// sidecarLogin is a SidecarLogin in use. A nil one does nothing.
type sidecarLogin struct {
	SidecarLogin
	shared *relay.Login
}

func newSidecarLogin(l *SidecarLogin) *sidecarLogin {
	if l == nil {
		return nil
	}
	newest := func() string {
		token, _ := l.Token() // healthy reports the error
		return token
	}
	return &sidecarLogin{SidecarLogin: *l, shared: &relay.Login{User: l.User, Token: newest}}
}

// forRelay returns relay.Config.Login.
func (l *sidecarLogin) forRelay() *relay.Login {
	if l == nil {
		return nil
	}
	return l.shared
}

// expiry returns the zero time for a token that has none.
func expiry(token string) time.Time {
	parsed, err := idtoken.Parse(token)
	if err != nil {
		return time.Time{}
	}
	at, _ := parsed.Claims.Time("exp")
	return at
}

// problem returns why new clients may not be logged in.
func (l *sidecarLogin) problem() error {
	if l == nil {
		return nil
	}
	token, stale := l.Token()
	if at := expiry(token); !at.IsZero() && !time.Now().Before(at) {
		return errors.Join(fmt.Errorf("new connections fail, because the token expired at %s", at.Format(time.RFC3339)), stale)
	}
	if stale != nil {
		return fmt.Errorf("the token cannot be renewed: %w", stale)
	}
	return l.shared.Refusal()
}

func (l *sidecarLogin) register(r prometheus.Registerer) {
	if l == nil {
		return
	}
	r.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "redoubt_relay_token_expiry_timestamp_seconds", Help: "When the token with which a relay logs new connections in expires.",
	}, func() float64 { return float64(max(0, expiry(l.shared.Token()).Unix())) }))
	r.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{
		Name: "redoubt_relay_refused_logins_total", Help: "New connections that a relay has closed, because a node has refused its token.",
	}, func() float64 { return float64(l.shared.Refusals()) }))
}
