package setup

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/internal/buildinfo"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/internal/sys/wallclock"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/member"
	"github.com/redoubtdb/redoubt/server/peer"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/timing"
)

// Defaults of a machine.
const (
	DefaultEtcdPort = 2379
	DefaultJoinPort = DefaultEtcdPort + 2
	DefaultAPIPort  = 8443
	DefaultMetrics  = "127.0.0.1:9121"
)

// joinTimeout is how long a join waits for a server that is unreachable or has no quorum.
const joinTimeout = time.Minute

// Request is a server's command line. An empty field keeps its saved value, or gets its default.
type Request struct {
	Init, Rebuild bool
	IgnoreClock   bool
	Join          string // host:port
	Token         roster.Token
	Key           string // as --encryption-key takes it
	Self          roster.Machine
	Settings      home.Settings
	Shared        home.Shared

	QuickStoreCheck bool // for tests: Init runs only conformance.Quick
}

// Run makes the machine part of an installation, or updates its settings if it already is. It can be repeated after
// a crash at any point. The caller holds the directory's lock.
func Run(ctx context.Context, dir home.Dir, r Request, log *slog.Logger) error {
	state, err := dir.Load()
	if err != nil && (!errors.Is(err, home.ErrNotSetUp) || !r.Init && r.Join == "") {
		return err
	}
	s := setup{dir: dir, request: r, state: state, log: log}
	if state.Joined() {
		if s.state, err = r.Apply(dir, state); err == nil {
			s.secrets, err = dir.Secrets()
		}
		if err == nil && s.state.Self != state.Self {
			err = checkMove(ctx, dir, state.Self, s.state)
		}
	} else if err = s.identify(ctx); err == nil && r.Init {
		err = s.found(ctx)
	} else if err == nil {
		err = s.join(ctx)
	}
	if err != nil {
		return err
	}
	return s.save()
}

// Apply returns the state of a machine that is set up, with the request's settings and address. It refuses to change
// the machine's name, zone or installation.
func (r Request) Apply(dir home.Dir, s home.State) (home.State, error) {
	if self := overlay(s.Self, r.Self); self.Name != s.Self.Name || self.AZ != s.Self.AZ {
		return s, roster.Refusef("this machine is server %s in zone %s: omit --name and --az, also in server.yaml. They change only if it is removed and joins again", s.Self.Name, s.Self.AZ)
	} else if self != s.Self {
		s.Self, s.View, s.Moved = self, s.View.Relocated(self), true
	}
	secrets, err := dir.Secrets()
	if err != nil {
		return s, err
	}
	ca, err := secrets.Authorities.Peer.Parse()
	if err != nil {
		return s, err
	}
	ownToken := r.Token.CA == roster.Fingerprint(ca.Certificate()) || slices.Contains(secrets.JoinCAs, r.Token.CA)
	if r.Join != "" && !ownToken || r.Shared.Store != "" && r.Shared.Store != s.Shared.Store {
		return s, roster.Refusef("this machine already belongs to another installation, in %s: remove it from that one first", s.Shared.Store)
	}
	if r.Key != "" && r.Key != s.Shared.Key {
		// The file that the key was copied from need not exist any more.
		given, missing := masterkey.Open([]string{r.Key})
		if own, err := masterkey.Open([]string{s.Shared.Key}); missing == nil && err == nil && own.Only(given.ID()) == nil {
			return s, roster.Refusal("--encryption-key is not this installation's master key, which only `redoubt server rotate master-key` changes")
		}
		if masterkey.Same(given.ID(), s.Shared.Key) {
			s.Shared.Key = given.ID() // another region's replica
		}
	}
	if _, overridden := secrets.Settings[home.AddressSetting]; !overridden && r.Shared.EndpointAddress != "" {
		s.Shared = s.Shared.Readdress(r.Shared.EndpointAddress)
	}
	s.Settings, s.Shared = overlaySettings(s.Settings, r.Settings), secrets.Amend(overlay(s.Shared, r.Shared))
	return s, nil
}

// NoFile, as a path in a Request's settings, removes the saved one.
const NoFile = "none"

func overlaySettings(base, over home.Settings) home.Settings {
	s := overlay(base, over)
	for _, path := range []*string{&s.MetricsTokenFile, &s.AgentConfig, &s.ControlConfig} {
		if *path == NoFile {
			*path = ""
		}
	}
	return s
}

// overlay returns the struct base with the non-zero fields of over.
func overlay[T any](base, over T) T {
	to, from := reflect.ValueOf(&base).Elem(), reflect.ValueOf(over)
	for i := range from.NumField() {
		if !from.Field(i).IsZero() {
			to.Field(i).Set(from.Field(i))
		}
	}
	return base
}

type setup struct {
	dir     home.Dir
	request Request
	state   home.State
	secrets home.Secrets
	log     *slog.Logger
}

// identify saves the machine's ID before the bucket or another server learns it, so that they recognize a retry.
func (s *setup) identify(ctx context.Context) (err error) {
	hostname, _ := os.Hostname() // an empty name is refused below
	name, _, _ := strings.Cut(hostname, ".")
	self := overlay(roster.Machine{ID: cmp.Or(s.state.Self.ID, rand.Text()), Name: name, EtcdPort: DefaultEtcdPort}, s.request.Self)
	self.AZ = cmp.Or(self.AZ, self.Name)
	if self.Address == "" {
		if self.Address, err = ownAddress(ctx, s.request.Join); err != nil {
			return err
		}
	}
	if err := CheckMachine(self); err != nil {
		return err
	}
	s.state = home.State{Self: self, Settings: overlaySettings(home.Settings{APIPort: DefaultAPIPort, MetricsListen: DefaultMetrics}, s.request.Settings)}
	if err := checkPorts(s.state); err != nil {
		return err
	}
	return s.dir.Save(s.state)
}

func (s *setup) join(ctx context.Context) error {
	var w peer.Welcome
	report := func(why string) { s.log.Warn("cannot join yet; retrying", "timeout", joinTimeout, "why", why) }
	if err := timing.Retry(ctx, joinTimeout, report, func(ctx context.Context) (err error) {
		if err := s.checkClockForJoin(ctx); err != nil {
			return err
		}
		w, err = peer.RequestJoin(ctx, s.request.Join, s.request.Token, s.state.Self, buildinfo.Version())
		return err
	}); err != nil {
		return fmt.Errorf("cannot join: %w", err)
	}
	if given := s.request.Shared.Store; given != "" && given != w.Shared.Store {
		return roster.Refusef("the installation is in %s, not in %s: join without --store", w.Shared.Store, given)
	}
	s.state.Shared, s.state.View, s.secrets = overlay(w.Shared, s.request.Shared), w.View, w.Secrets
	return member.SetAside(s.dir, s.log)
}

// save writes the state last, which completes the setup.
func (s *setup) save() error {
	s.state.Shared = s.secrets.Amend(s.state.Shared)
	if overlay(s.state.Shared, s.request.Shared) != s.state.Shared {
		s.log.Warn("ignoring flags whose settings `redoubt server set` has changed")
	}
	if err := s.secrets.UseSharedKey(); err != nil {
		return err
	}
	s.secrets.Env = s.state.Shared.UseEnv(s.secrets.Env)
	// The clock may be wrong after a reboot. So it is left unchecked here, and the supervisor renews certificates after a vote.
	if _, err := Install(s.dir, s.state, s.secrets, wallclock.New(nil, 0)); err != nil {
		return err
	}
	return s.dir.Save(s.state)
}

// Install saves secrets, and the files that follow from them. It returns when the first certificate expires.
func Install(dir home.Dir, state home.State, secrets home.Secrets, clock *wallclock.Clock) (time.Time, error) {
	err := dir.SaveSecrets(secrets)
	if err == nil {
		err = errors.Join(dir.WriteAuthorities(secrets.Authorities, secrets.OtherCAs()), dir.WriteStoreCA(state.Shared), home.PlaceKey(state.Shared.Key, secrets.MasterKey))
	}
	if err != nil {
		return time.Time{}, err
	}
	return dir.Renew(state, secrets.Authorities, clock, false)
}
