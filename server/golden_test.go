package server

import (
	"encoding/json"
	"errors"
	"os"
	"reflect"
	"testing"

	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/server/founding"
	"github.com/redoubtdb/redoubt/server/home"
	"github.com/redoubtdb/redoubt/server/roster"
)

// TestFormat1 opens a server's files and the bucket's record as they were first released.
func TestFormat1(t *testing.T) {
	dir := home.Dir("testdata/v1")
	keys, err := masterkey.Open([]string{"file:" + dir.Path("master-key.txt")})
	must(t, err)
	self := roster.Machine{ID: "one", Name: "a", Address: "192.0.2.1", AZ: "zone", EtcdPort: 2379}
	secrets := home.Secrets{
		Authorities: home.Authorities{Main: home.Authority{Cert: "main cert", Key: "main key"}, Peer: home.Authority{Cert: "peer cert", Key: "peer key"}},
		MasterKey:   []byte("key"), Env: map[string]string{"AWS_REGION": "eu-central-1"},
	}
	state := home.State{
		Format: 1, Self: self, MemberID: 1<<64 - 1, Settings: home.Settings{APIPort: 8443, Memory: 1 << 30},
		Shared: home.Shared{Store: "s3://bucket/prod", Key: "file:/var/lib/redoubt-server/master.key"},
		View:   roster.View{Generation: 2, Machines: []roster.Machine{self}, Members: []roster.Member{{ID: 1<<64 - 1, RaftURL: self.RaftURL(), Started: true}}},
	}
	if got, err := dir.Load(); err != nil || !reflect.DeepEqual(got, state) {
		t.Errorf("got %+v, %v", got, err)
	}
	if got, err := dir.Secrets(); err != nil || !reflect.DeepEqual(got, secrets) {
		t.Errorf("got %+v, %v", got, err)
	}
	var record founding.Record
	text, err := os.ReadFile(dir.Path("generation.json"))
	must(t, errors.Join(err, json.Unmarshal(text, &record)))
	if got, err := record.Unwrap(t.Context(), keys); err != nil || got != secrets.Authorities || record.Generation != 2 || record.Founder != self {
		t.Errorf("got %+v in %+v, %v", got, record, err)
	}
	record.Key = "file:/elsewhere"
	if _, err := record.Unwrap(t.Context(), keys); err == nil {
		t.Error("a changed record can direct the master key to another path")
	}
}
