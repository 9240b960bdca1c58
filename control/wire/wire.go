// Package wire defines the API's JSON types, for the server and its clients. Package store keeps them in etcd
// in the same form.
package wire

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/control/spec"
)

// Resource is one resource of any kind.
type Resource[S any] struct {
	// Version counts the changes of Spec, from 1. A change names the version that it
	// was made from, and is refused when there is a later one.
	Version int64 `json:"version"`
	Spec    S     `json:"spec"`
	// Status is what has become of it: of clusters and snapshots what the reconciler says,
	// absent until it has looked; of others what the API finds when it is asked for them.
	Status   json.RawMessage `json:"status,omitempty"`
	Created  time.Time       `json:"created"`
	Updated  time.Time       `json:"updated"` // when Spec was changed last
	Deleting *Deletion       `json:"deleting,omitempty"`
	// Operation that carries the change out, in the answer to one that changed
	// something.
	Operation string `json:"operation,omitempty"`
}

// Deletion says that a resource is on its way out.
type Deletion struct {
	Requested         time.Time `json:"requested"`
	FinalSnapshotName string    `json:"final_snapshot_name,omitempty"`
	Operation         string    `json:"operation"`
}

// List is one page of a list.
type List[T any] struct {
	Items []T `json:"items"`
	// Next is what to give as ?after= for the next page; absent on the last.
	Next string `json:"next,omitempty"`
}

// Kinds of resources, as in paths.
const (
	Clusters        = "clusters"
	Users           = "users"
	Issuers         = "issuers"
	ACLs            = "acls"
	ParameterGroups = "parameter-groups"
	Snapshots       = "snapshots"
)

// User is a user as it is shown: not even hashes of passwords are.
type User struct {
	Name           string            `json:"name"`
	AccessString   string            `json:"access_string"`
	Authentication string            `json:"authentication"`
	PasswordCount  int               `json:"password_count"`
	Tags           map[string]string `json:"tags"`

	// These are as in spec.User.
	Issuer   string            `json:"issuer,omitempty"`
	Audience string            `json:"audience,omitempty"`
	Subject  string            `json:"subject,omitempty"`
	Claims   map[string]string `json:"claims,omitempty"`
}

// ViewUser is u as it is shown.
func ViewUser(u *spec.User) User {
	return User{
		Name: u.Name, AccessString: u.AccessString, Authentication: u.Authentication,
		PasswordCount: len(u.PasswordHashes), Tags: u.Tags,
		Issuer: u.Issuer, Audience: u.Audience, Subject: u.Subject, Claims: u.Claims,
	}
}

// UserInput is a user as it is asked for.
type UserInput struct {
	Name           string `json:"name"`
	AccessString   string `json:"access_string"`
	Authentication string `json:"authentication,omitempty"`
	// Passwords that the user has from now on. Left out, it keeps those it has.
	Passwords []Secret          `json:"passwords,omitempty"`
	Tags      map[string]string `json:"tags,omitempty"`

	// These are as in spec.User.
	Issuer   string            `json:"issuer,omitempty"`
	Audience string            `json:"audience,omitempty"`
	Subject  string            `json:"subject,omitempty"`
	Claims   map[string]string `json:"claims,omitempty"`
}

// DeleteCluster is the body of a cluster's deletion; it may be left out.
type DeleteCluster struct {
	FinalSnapshotName string `json:"final_snapshot_name,omitempty"`
	// Generation, if set, must be the cluster's Region.Generation.
	Generation *uint64 `json:"generation,omitempty"`
	// DefaultFinalSnapshot asks a control plane of 880de4ed for the temporary final snapshot that later ones take unasked.
	DefaultFinalSnapshot bool `json:"default_final_snapshot,omitempty"`
	// SkipFinalSnapshot also cancels the final snapshot of a deletion that is in progress.
	SkipFinalSnapshot bool `json:"skip_final_snapshot,omitempty"`
}

// Failover asks for a planned hand-over of a shard.
type Failover struct {
	Shard int    `json:"shard"`
	To    string `json:"to,omitempty"` // node; "": any replica
	// Force also accepts a replica whose server cannot reach the bucket.
	Force bool `json:"force,omitempty"`
}

// ArgShard, ArgTo and ArgForce are arguments of operations of kind OpFailover.
const (
	ArgShard = "shard"
	ArgTo    = "to"
	ArgForce = "force"
)

// Event is something that happened, for people.
type Event struct {
	ID       string    `json:"id"` // later ones have greater ids
	Time     time.Time `json:"time"`
	Resource string    `json:"resource"` // kind/name
	Type     EventType `json:"type"`
	Reason   string    `json:"reason"` // one word, for programs
	Message  string    `json:"message"`
}

// EventType tells what is as it should be from what is not.
type EventType string

// Types of events.
const (
	Normal  EventType = "Normal"
	Warning EventType = "Warning"
)

// Role is what a token may do. Each role includes those before it.
type Role string

// Roles.
const (
	Read     Role = "read"      // read everything except tokens and the data in clusters
	ReadData Role = "read-data" // also read keys, values and their changes
	Operate  Role = "operate"   // change everything except tokens
	Admin    Role = "admin"
)

// Roles are the roles for managing resources, from the least to the most. ReadData is not among them: use
// Role.Includes to compare roles.
var Roles = []Role{Read, Operate, Admin}

// Includes reports whether r may do everything that other may. An unknown role includes none.
func (r Role) Includes(other Role) bool {
	order := []Role{Read, ReadData, Operate, Admin}
	needed := slices.Index(order, other)
	return needed >= 0 && slices.Index(order, r) >= needed
}

// Token is a bearer token as it is shown.
type Token struct {
	ID          string    `json:"id"`
	Description string    `json:"description"`
	Role        Role      `json:"role"`
	Created     time.Time `json:"created"`
	CreatedBy   string    `json:"created_by"`
	Expires     time.Time `json:"expires,omitzero"`   // absent: never
	Clusters    Scope     `json:"clusters,omitempty"` // absent: all
	// Sliding: each use moves Expires to TokenLifetime from then.
	Sliding bool `json:"sliding,omitempty"`
}

// NewToken asks for a token.
type NewToken struct {
	Description string    `json:"description,omitempty"`
	Role        Role      `json:"role"`
	Expires     time.Time `json:"expires,omitzero"` // the API's default: after TokenLifetime without use
	// NeverExpires asks for one that is valid until it is revoked.
	NeverExpires bool  `json:"never_expires,omitempty"`
	Clusters     Scope `json:"clusters,omitzero"` // absent: all
	// Sliding is set by Default, for the token store. A client asks for it by omitting Expires.
	Sliding bool `json:"-"`
}

// TokenLifetime is how long a token stays valid without use, unless it was created with an expiry.
const TokenLifetime = 90 * 24 * time.Hour

// Default gives a sliding expiry to a request that says nothing about expiry.
func (n *NewToken) Default(now time.Time) {
	if n.Expires.IsZero() && !n.NeverExpires {
		n.Expires, n.Sliding = now.Add(TokenLifetime).UTC().Truncate(time.Second), true
	}
}

// CreatedToken is the answer to NewToken, and the only time that the token itself is
// shown.
type CreatedToken struct {
	Token
	Secret Secret `json:"token"`
}
