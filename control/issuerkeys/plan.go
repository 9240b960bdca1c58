package issuerkeys

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/redoubtdb/redoubt/internal/crypto/idtoken"
	"github.com/redoubtdb/redoubt/internal/text/printable"
)

const (
	// refreshEvery bounds for how long a withdrawn key stays valid.
	refreshEvery = 5 * time.Minute
	retryEvery   = 15 * time.Second
	// askEvery bounds how often an issuer is asked. Any client can make a node request keys.
	askEvery = 2 * time.Second
	// askBurst is how many requests get that. In a longer series, they get retryEvery, because issuers throttle.
	askBurst  = 10
	seriesGap = time.Minute
	// maxError keeps a record small.
	maxError = 400
)

// facts are what etcd has.
type facts struct {
	registered []idtoken.Issuer
	records    map[string]string // the control plane's, by ID
	clusters   map[string]clusterFacts
}

type clusterFacts struct {
	issuers  []idtoken.Issuer  // of its users
	copies   map[string]string // by ID
	requests []string          // IDs
}

// wanted returns the issuers whose keys are fetched, by ID. Of several with one ID, it returns the one whose keys expire first.
func wanted(issuers []idtoken.Issuer) map[string]idtoken.Issuer {
	all := map[string]idtoken.Issuer{}
	for _, issuer := range issuers {
		id := issuer.ID()
		if other, seen := all[id]; !issuer.Static() && (!seen || issuer.KeepSeconds < other.KeepSeconds) {
			all[id] = issuer
		}
	}
	return all
}

func (f facts) wanted() map[string]idtoken.Issuer {
	all := slices.Clone(f.registered)
	for _, c := range f.clusters {
		all = append(all, c.issuers...)
	}
	return wanted(all)
}

// outcome is the result of one attempt to fetch keys.
type outcome struct {
	began time.Time
	keys  *idtoken.KeySet
	err   error
}

// applied returns a record after an attempt. It is unchanged if the attempt has brought nothing new and was not due, so
// that requests cause no writes.
func (o outcome) applied(r idtoken.Record, issuer idtoken.Issuer) idtoken.Record {
	r.URL = issuer.URL
	if o.err != nil {
		text := printable.Line(o.err.Error())
		r.Error = string([]rune(text[:min(len(text), maxError)]))
		if r.FailingSince.IsZero() {
			r.FailingSince = o.began
		}
		return r
	}

	keys := o.keys.Encode()
	if r.Error == "" && bytes.Equal(keys, r.Keys) && o.began.Sub(r.Fetched).Abs() < refreshEvery {
		return r
	}
	return idtoken.Record{URL: issuer.URL, Keys: keys, Fetched: o.began}
}

// nextFetch returns how long an issuer need not be asked. sinceAsked is the time since this process last began to,
// and series how often it has without a pause of seriesGap.
func nextFetch(r idtoken.Record, sinceAsked time.Duration, series int, requested bool, now time.Time) time.Duration {
	// A record from the future was written under a wrong clock, and is due as well.
	wait := refreshEvery - now.Sub(r.Fetched).Abs()
	switch {
	case requested && series < askBurst:
		wait = 0
	case requested, r.Error != "":
		wait = retryEvery - sinceAsked
	}
	return max(0, wait, askEvery-sinceAsked)
}

// write is a change of one key. An empty value deletes it.
type write struct {
	cluster    string // "": the key is the control plane's
	key, value string
}

// writes returns what makes etcd have these records, and removes the requests.
func (f facts) writes(records map[string]idtoken.Record) []write {
	own := map[string]string{}
	for id, r := range records {
		own[id] = encode(r)
	}
	all := difference("", recordsPrefix, f.records, own)

	for _, name := range slices.Sorted(maps.Keys(f.clusters)) {
		c, copies := f.clusters[name], map[string]string{}
		for id, issuer := range wanted(c.issuers) {
			r, known := records[id]
			if !known {
				continue
			}
			if len(r.Keys) > 0 {
				r.Expires = r.Expiry(issuer)
			}
			copies[id] = encode(r)
		}
		all = append(all, difference(name, copiesPrefix(name), c.copies, copies)...)
		for _, id := range c.requests {
			all = append(all, write{cluster: name, key: requestsPrefix(name) + id})
		}
	}
	return all
}

func difference(cluster, prefix string, have, want map[string]string) (all []write) {
	for _, id := range slices.Sorted(maps.Keys(want)) {
		if have[id] != want[id] {
			all = append(all, write{cluster, prefix + id, want[id]})
		}
	}
	for _, id := range slices.Sorted(maps.Keys(have)) {
		if want[id] == "" {
			all = append(all, write{cluster: cluster, key: prefix + id})
		}
	}
	return all
}

func encode(r idtoken.Record) string {
	b, _ := json.Marshal(r) // its keys are valid JSON, because they were encoded or decoded here
	return string(b)
}
