package operator

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	awsconfig "github.com/aws/aws-sdk-go-v2/config"

	"github.com/redoubtdb/redoubt/control/fleet"
	"github.com/redoubtdb/redoubt/control/spec"
	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/internal/crypto/pki"
	"github.com/redoubtdb/redoubt/server/founding"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/roster"
	"github.com/redoubtdb/redoubt/server/servertest"
)

func newRotation(t *testing.T) rotation {
	cas, err := home.NewAuthorities(time.Now())
	must(t, err)
	return rotation{Secrets: home.Secrets{Authorities: cas, MasterKey: servertest.NewKeyFile(t).Encode()}, now: time.Now()}
}

func TestOrderOfRotations(t *testing.T) {
	r, key := newRotation(t), servertest.NewKeyFile(t)
	first := r.KeyFile()
	// take accepts a step, and checks what must restart for it.
	take := func(servers, nodes bool) func(home.Secrets, error) {
		return func(next home.Secrets, err error) {
			t.Helper()
			must(t, err)
			was, is := r.StartSums(home.Shared{}, nil), next.StartSums(home.Shared{}, nil)
			if r.Secrets = next; (was.Server != is.Server) != servers || (was.Nodes != is.Nodes) != nodes {
				t.Errorf("from %+v to %+v", was, is)
			}
		}
	}
	refuse := func(why string) func(home.Secrets, error) {
		return func(_ home.Secrets, err error) {
			t.Helper()
			if !roster.IsRefusal(err) || !strings.Contains(err.Error(), why) {
				t.Errorf("got %v, want %q", err, why)
			}
		}
	}
	refuse("KMS")(rotation{}.stageKey(key))
	r.clusters = []wire.Resource[spec.Cluster]{{Status: json.RawMessage(`{"observed_version":1}`)}}
	refuse("finalize")(r.stageKey(key))
	refuse("finalize")(r.trustNewCAs())
	r.clusters = nil
	refuse("already had")(r.stageKey(first))
	take(false, false)(r.stageKey(key))

	r.generation = 2
	refuse("last recovery")(r.useKey(key.With(first)))
	r.generation, r.removed = 1, []string{"a machine with the staged key"}
	refuse("rotate ca")(r.useKey(key.With(first)))
	r.generation = 2
	take(true, false)(r.trustNewCAs())
	take(false, false)(r.useNewCAs())
	refuse("--confirm")(r.stageKey(servertest.NewKeyFile(t)))
	retired := r.Secrets
	retired.FormerCAs = home.Authorities{}
	take(true, false)(retired, nil)
	refuse("no new master key")(r.useKey(key.With(first)))
	refuse("already had")(r.stageKey(key))

	key = servertest.NewKeyFile(t)
	take(false, false)(r.stageKey(key))
	refuse("the new master key is")(r.useKey(r.KeyFile()))
	refuse("lacks former keys")(r.useKey(key))
	take(true, true)(r.useKey(nextKeyFile(r.Secrets)))
	if f := r.KeyFile(); f.Keys().ID() != key.Keys().ID() || !f.Covers(first) {
		t.Errorf("the keys are %v", f.Keys().IDs())
	}
}

func TestRotationNeedsEveryServer(t *testing.T) {
	s := servertest.Answering("a")
	s.View = servertest.Voters(1, "a")
	must(t, allSettled(s, true))
	s.Machines = servertest.Voters(1, "a worker").Machines // the quorum does not need it
	if err := allSettled(s, true); err == nil || !strings.Contains(err.Error(), "worker does not answer") {
		t.Errorf("got %v", err)
	}
	s.Statuses["worker"] = roster.Status{Settings: &roster.Settings{Restart: true}}
	if err := allSettled(s, true); !roster.IsRefusal(err) {
		t.Errorf("before its restart: %v", err)
	}
}

func TestFormerKeyRevealsNoNewerSecret(t *testing.T) {
	r := newRotation(t)
	staged, err := r.stageKey(servertest.NewKeyFile(t))
	must(t, err)
	staged.Revision, staged.AccessKey, staged.Env = 1, &home.AccessKey{ID: "id"}, map[string]string{"AWS_ACCESS_KEY_ID": "id"}
	staged.Settings = map[string]string{"endpoint-address": "db", "store-endpoint": "http://gone"}
	record := &founding.Record{Key: "file:/key"}
	revision, err := record.Seal(t.Context(), staged.KeyFile().Keys(), "one", staged)
	must(t, err)
	stored, err := record.Unseal(t.Context(), r.KeyFile().Keys(), revision)
	must(t, err)
	if stored.MasterKey != nil || stored.AccessKey != nil || stored.Env != nil || stored.Authorities != r.Authorities {
		t.Errorf("the bucket has %+v", stored)
	}

	// A rebuild works with either file, and does not use the new key early.
	for next, file := range map[string]masterkey.File{"": r.KeyFile(), staged.NextKey: nextKeyFile(staged)} {
		s := home.Rebuilt(stored, revision.Key.Key, home.Secrets{MasterKey: file.Encode()}, home.Shared{})
		if s.NextKey != next || s.KeyFile().Keys().ID() != r.KeyFile().Keys().ID() || s.Amend(home.Shared{}) != (home.Shared{EndpointAddress: "db"}) {
			t.Errorf("got %+v", s.Amendments)
		}
	}
	revision.Number++
	if _, err := record.Unseal(t.Context(), r.KeyFile().Keys(), revision); err == nil {
		t.Error("an old revision passes for a later one")
	}
}

func TestRebuildKeepsOptions(t *testing.T) {
	stored := newRotation(t).Secrets
	stored.Settings = map[string]string{home.MirrorStore + "west": "s3://west/prod", "segment-age": "1s", home.MovesSetting: "off"}
	if got := home.Rebuilt(stored, stored.KeyFile().Keys().ID(), stored, home.Shared{}); !maps.Equal(got.Settings, stored.Settings) {
		t.Errorf("got %v", got.Settings)
	}
}

func TestNoMasterKeyIsDropped(t *testing.T) {
	a, b, path := servertest.NewKeyFile(t), servertest.NewKeyFile(t), filepath.Join(t.TempDir(), "key")
	for _, f := range []masterkey.File{a, a.With(b), b.With(a), a} {
		must(t, home.PlaceKey("file:"+path, f.Encode()))
	}
	if err := home.PlaceKey("file:"+path, servertest.NewKeyFile(t).With(a).Encode()); !roster.IsRefusal(err) {
		t.Errorf("another file: %v", err)
	}
	if got, err := os.ReadFile(path); !slices.Equal(got, b.With(a).Encode()) {
		t.Errorf("the file has changed: %v", err)
	}
	if s := (home.Secrets{MasterKey: a.With(b).Encode()}).Adopt(home.Secrets{MasterKey: a.Encode()}); !s.KeyFile().Covers(b) {
		t.Error("a revision has dropped a key")
	}
}

func TestFormerCAWaitsForEveryNode(t *testing.T) {
	former, _ := newRotation(t).Authorities.Main.Parse()
	next, _ := newRotation(t).Authorities.Main.Parse()
	from := func(ca *pki.Authority) fleet.Assignment {
		c, err := ca.Issue(pki.Request{Name: "node", Client: true}, time.Now())
		must(t, err)
		return fleet.Assignment{Goal: fleet.Run, Generation: 2, Etcd: &fleet.TLS{Certificate: string(c.CertPEM)}}
	}
	got := awaitedNodes(
		map[string]map[string]fleet.Assignment{"a": {"done": from(next), "former": from(former), "pending": from(next), "silent": from(next)}},
		map[string]map[string]fleet.Status{"a": {"done": {Generation: 2}, "former": {Generation: 2}, "pending": {Generation: 1}}}, next.Certificate())
	if slices.Sort(got); fmt.Sprint(got) != "[former pending silent]" {
		t.Errorf("it waits for %v", got)
	}
}

func TestParseAccessKey(t *testing.T) {
	const both = "AWS_ACCESS_KEY_ID=id\nAWS_SECRET_ACCESS_KEY=s/+=\n"
	for text, valid := range map[string]bool{
		both: true, "#AWS_ACCESS_KEY_ID=old\n" + both: true,
		"export AWS_ACCESS_KEY_ID='id'\r\nexport AWS_SECRET_ACCESS_KEY=\"s/+=\"\r\n": true,
		"[default]\naws_access_key_id = id\naws_secret_access_key = s/+=":            true,
		"": false, "AWS_ACCESS_KEY_ID=id": false, both + both: false, both + "AWS_SESSION_TOKEN=t": false,
	} {
		if key, err := (home.Shared{}).ParseAccessKey(text); (err == nil) != valid || valid && key != (home.AccessKey{ID: "id", Secret: "s/+="}) {
			t.Errorf("%q: %+v, %v", text, key, err)
		}
	}
}

func TestCredentialsFileKeepsOtherProfiles(t *testing.T) {
	dir := home.Dir(t.TempDir())
	must(t, dir.Write("own", []byte("[default]\naws_session_token = t\n[west]\naws_access_key_id = w\naws_secret_access_key = w\n")))
	for name, value := range map[string]string{
		"AWS_ACCESS_KEY_ID": "old", "AWS_SECRET_ACCESS_KEY": "old", "AWS_SHARED_CREDENTIALS_FILE": dir.Path("own"),
		"AWS_SESSION_TOKEN": "", "AWS_PROFILE": "", "AWS_WEB_IDENTITY_TOKEN_FILE": "",
	} {
		t.Setenv(name, value)
	}
	was := home.Secrets{Env: home.Shared{}.UseEnv(nil)}
	f, err := dir.UseCredentialsFile(home.Shared{})
	must(t, err)
	with := func(key home.AccessKey) home.Secrets {
		return was.Adopt(home.Secrets{Amendments: home.Amendments{AccessKey: &key}})
	}
	next := with(home.AccessKey{ID: "new", Secret: "a#b;c=d:e"})
	must(t, f.Update(next))
	for profile, want := range map[string]string{"default": "a#b;c=d:e", "west": "w"} {
		c, err := awsconfig.LoadSharedConfigProfile(t.Context(), profile, func(o *awsconfig.LoadSharedConfigOptions) {
			o.ConfigFiles, o.CredentialsFiles = []string{dir.Path("none")}, []string{os.Getenv("AWS_SHARED_CREDENTIALS_FILE")}
		})
		if got := c.Credentials.SecretAccessKey + c.Credentials.SessionToken; got != want {
			t.Errorf("profile %s has %q: %v", profile, got, err)
		}
	}
	restarts := func(s home.Secrets, f *home.CredentialsFile) bool {
		return s.StartSums(home.Shared{}, f) != was.StartSums(home.Shared{}, f)
	}
	if restarts(next, f) || !restarts(next, nil) || !restarts(with(home.AccessKey{}), f) {
		t.Error("only a change from or to a role needs a restart")
	}
}
