package health

import (
	"time"

	"github.com/redoubtdb/redoubt/internal/crypto/idtoken"
)

var _ = register([]deriveCase{
	{"current keys", "", withKeys(idtoken.Record{Expires: now.Add(time.Hour)})},
	{"one failed fetch", "", withKeys(idtoken.Record{Expires: now.Add(time.Hour), Error: "503", FailingSince: now})},
	{"issuer is down", "warning IssuerUnavailable shop", withKeys(idtoken.Record{Expires: now.Add(time.Hour), Error: "503", FailingSince: now.Add(-time.Minute)})},
	{"keys were never fetched", "critical IssuerUnavailable shop", withKeys(idtoken.Record{Error: "503", FailingSince: now})},
	{"keys have expired unnoticed", "critical IssuerUnavailable shop", withKeys(idtoken.Record{Expires: now})},
	{"given keys refuse tokens", "warning IssuerKeyUnknown shop", withKeyMismatch(time.Minute)},
	{"given keys refused a token long ago", "", withKeyMismatch(time.Hour)},
	{"nodes without token logins", "warning TokenLoginUnsupported shop", func(f *fixture) { f.cluster.TokenUsers = true }},
})

func withKeys(r idtoken.Record) func(*fixture) {
	return func(f *fixture) {
		r.URL = "https://issuer.example"
		f.cluster.TokenUsers, f.cluster.IssuerKeys = true, map[string]idtoken.Record{"id": r}
		for i := range f.cluster.Nodes {
			f.cluster.Nodes[i].TokenLogins = true
		}
	}
}

func withKeyMismatch(age time.Duration) func(*fixture) {
	return func(f *fixture) {
		for _, n := range f.cluster.Nodes {
			n.Answer.Vitals.KeyMismatches = map[string]time.Duration{"https://issuer.example": age}
		}
	}
}
