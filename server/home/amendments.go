package home

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/internal/crypto/masterkey"
	"github.com/redoubtdb/redoubt/server/roster"
)

// Amendments are what has changed since an installation was founded. Together with the CAs and the master key, they
// are a revision. Each revision is complete, so a machine that has missed some needs only the newest.
type Amendments struct {
	Revision int `json:"revision,omitempty"`
	// Settings replace those of Shared on every machine. They are keyed by SettingNames, by the names of Options,
	// and by those of the Webhook, two of which are secrets.
	Settings map[string]string `json:"settings,omitempty"`
	// AccessKey replaces the credentials of every machine. If it is empty, each machine uses its own.
	AccessKey *AccessKey `json:"access_key,omitempty"`

	// A rotation trusts NextCAs before they sign, and FormerCAs until their certificates are replaced.
	NextCAs   Authorities `json:"next_cas,omitzero"`
	FormerCAs Authorities `json:"former_cas,omitzero"`
	// JoinCAs are the fingerprints of all former peer CAs. A machine's command line may still have its join token.
	JoinCAs []string `json:"join_cas,omitempty"`
	// Excluded are the IDs of the machines that were removed before the newest CAs were created.
	Excluded []string `json:"excluded,omitempty"`
	// CAGeneration is etcd's generation at that time; 0 stands for the first.
	CAGeneration int `json:"ca_generation,omitempty"`

	// NextKey is the ID of a master key that waits for the operator's confirmation.
	NextKey string `json:"next_key,omitempty"`
	// HeldKeys are the IDs of the master keys that all machines have reported.
	HeldKeys []string `json:"held_keys,omitempty"`
}

// SettingNames are the flags of `redoubt server set` that a revision can set, apart from Options.
var SettingNames = []string{"endpoint-address", "store-endpoint", "store-path-style", "store-ca", "store-encryption", "store-kms-key", "region", MovesSetting}

// MovesSetting is no part of Shared, and needs no restart.
const MovesSetting = "automatic-moves"

// AutomaticMoves returns roster.MovesOn or roster.MovesOff.
func (a Amendments) AutomaticMoves() string { return cmp.Or(a.Settings[MovesSetting], roster.MovesOn) }

func (s *Shared) textFields() map[string]*string {
	return map[string]*string{
		AddressSetting: &s.EndpointAddress, FormerSetting: &s.FormerAddresses, droppedSetting: &s.DroppedAddresses,
		"store-endpoint": &s.StoreEndpoint, "store-ca": &s.StoreCA, "store-encryption": &s.StoreEncryption, "store-kms-key": &s.StoreKMSKey, "region": &s.Region,
	}
}

// Values returns what the operator can set, by name, on a machine with these shared settings. It has no secret.
func (a Amendments) Values(s Shared) map[string]string {
	all := map[string]string{"store-path-style": fmt.Sprint(s.StorePathStyle), MovesSetting: a.AutomaticMoves()}
	for name, field := range s.textFields() {
		all[name] = *field
	}
	for name, value := range a.Settings {
		all[name] = cmp.Or(all[name], Shown(name, value))
	}
	delete(all, FormerSetting)
	delete(all, droppedSetting)
	delete(all, WebhookSinceSetting)
	return all
}

// Amend returns a machine's shared settings with those of the revision.
func (a Amendments) Amend(s Shared) Shared {
	for name, field := range s.textFields() {
		if value, set := a.Settings[name]; set {
			*field = value
		}
	}
	if value, set := a.Settings["store-path-style"]; set {
		s.StorePathStyle = value == "true"
	}
	s.Options = a.Options()
	return s
}

// RotatesCAs reports whether two generations of CAs are trusted.
func (a Amendments) RotatesCAs() bool { return a.OtherCAs() != Authorities{} }

// OtherCAs returns the CAs that are trusted but do not sign, if any.
func (a Amendments) OtherCAs() Authorities { return cmp.Or(a.NextCAs, a.FormerCAs) }

// KeyFile returns the master keys. It is empty if the key is in KMS.
func (s Secrets) KeyFile() masterkey.File {
	f, _ := masterkey.ParseFile(s.MasterKey) // it was parsed before it was saved
	return f
}

// Adopt returns a machine's secrets at another revision. It drops no master key, because data may depend on it.
func (s Secrets) Adopt(next Secrets) Secrets {
	if !next.KeyFile().Covers(s.KeyFile()) {
		next.MasterKey = next.KeyFile().With(s.KeyFile()).Encode()
	}
	next.Env = map[string]string{}
	maps.Copy(next.Env, s.Env)
	if key := next.AccessKey; key != nil && (s.AccessKey == nil || *key != *s.AccessKey) {
		key.saveIn(next.Env)
	}
	return next
}

// StartSums are digests of what processes read only when they start.
type StartSums struct{ Server, Relay, Nodes string }

// StartSums takes the running server's file.
func (s Secrets) StartSums(shared Shared, credentials *CredentialsFile) StartSums {
	sum := func(values ...any) string { return fmt.Sprintf("%.8x", sha256.Sum256(fmt.Appendf(nil, "%#v", values))) }
	nodes := sum(shared.StoreEndpoint, shared.StorePathStyle, shared.StoreCA != "", shared.StoreEncryption, shared.StoreKMSKey, shared.Region,
		s.KeyFile().Keys().ID(), credentials.source(s))
	if options := shared.Options.readByNodes(); len(options) > 0 { // otherwise the saved sums of earlier versions stay valid
		nodes = sum(nodes, options)
	}
	trusted := []string{s.Authorities.Main.Cert, s.OtherCAs().Main.Cert}
	slices.Sort(trusted) // etcd reloads certificates, but not CAs
	relay := sum(shared.Addresses())
	return StartSums{Relay: relay, Server: sum(nodes, relay, shared.EndpointAddress, trusted, shared.Options), Nodes: nodes}
}

// NodeSettings says since when a machine starts its nodes with some StartSums.Nodes.
type NodeSettings struct {
	Sum   string    `json:"sum"`
	Since time.Time `json:"since"`
}
