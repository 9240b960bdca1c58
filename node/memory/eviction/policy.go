// Package eviction decides which keys go when the data takes more than it may, by Redis's
// policies. It changes nothing itself.
//
// To find the very key that has not been used for longest would take a list of all of them. As in
// Redis, a few keys of each database are looked at instead, and the best candidates of all looks so
// far are kept in a small pool.
package eviction

import (
	"math"
	"strings"

	"github.com/redoubtdb/redoubt/data/keyspace"
)

// Policy is a maxmemory-policy. The zero value is noeviction.
type Policy struct {
	name     string
	volatile bool // only keys with an expiry go
	// score ranks a key: the highest goes first. nil: chance decides.
	score func(*keyspace.Keyspace, keyspace.Ref) uint64
	lfu   bool
}

const noEviction = "noeviction"

// policies are all that evict, in the order in which Redis lists them.
var policies = []Policy{
	{name: "volatile-lru", volatile: true, score: idle},
	{name: "volatile-lfu", volatile: true, score: rarity, lfu: true},
	{name: "volatile-random", volatile: true},
	{name: "volatile-ttl", volatile: true, score: nearness},
	{name: "allkeys-lru", score: idle},
	{name: "allkeys-lfu", score: rarity, lfu: true},
	{name: "allkeys-random"},
}

// Policies are the names of all policies, in Redis's order.
func Policies() []string {
	var names []string
	for _, p := range policies {
		names = append(names, p.name)
	}
	return append(names, noEviction)
}

// PolicyOf is the policy of a name in any case; one that is not known evicts nothing.
func PolicyOf(name string) Policy {
	for _, p := range policies {
		if strings.EqualFold(p.name, name) {
			return p
		}
	}
	return Policy{}
}

// String is the policy's name.
func (p Policy) String() string {
	if p.name == "" {
		return noEviction
	}
	return p.name
}

// Evicts tells whether keys go at all.
func (p Policy) Evicts() bool { return p.name != "" }

// LFU tells whether it has to be known how often keys are used, rather than when.
func (p Policy) LFU() bool { return p.lfu }

func idle(ks *keyspace.Keyspace, ref keyspace.Ref) uint64 { return uint64(ks.IdleSeconds(ref)) }

func rarity(ks *keyspace.Keyspace, ref keyspace.Ref) uint64 {
	return math.MaxUint8 - uint64(ks.Frequency(ref))
}

func nearness(_ *keyspace.Keyspace, ref keyspace.Ref) uint64 {
	return math.MaxUint64 - uint64(ref.ExpireAt())
}
