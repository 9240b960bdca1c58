package condition

import "time"

// Faults of logins with tokens.
const (
	IssuerKeyUnknown      = "IssuerKeyUnknown"
	IssuerUnavailable     = "IssuerUnavailable"
	TokenLoginUnsupported = "TokenLoginUnsupported"
)

// IssuerGrace is how long every attempt to fetch an issuer's keys must have failed.
const IssuerGrace = time.Minute

// KeyMismatchShown is how long IssuerKeyUnknown lasts after the last login that raised it.
const KeyMismatchShown = 15 * time.Minute

var loginRows = []Row{
	{
		Code: IssuerKeyUnknown,
		Area: AreaNodes,
		// Any client can send such a token, so this must never be critical.
		Levels: []Level{{Severity: Warning, When: "In the last 15 minutes, a node has refused an otherwise valid token, because none of the keys from its issuer's `--keys-file` had signed it."}},
		Impact: "Open connections continue. If the issuer has rotated its key, every login with a new token fails.",
		Advice: "Save the issuer's current keys, and run `redoubt issuer update NAME --keys-file FILE`.",
		Steps: []string{
			"Run `redoubt issuer ls` for the issuer's name.",
			"Save its current keys. For Kubernetes, run `kubectl get --raw /openid/v1/jwks > jwks.json`.",
			"Run `redoubt issuer update NAME --keys-file jwks.json`. With a standby, do that in both regions.",
			"If the keys have not changed, a client has sent a forged token, or one from another issuer with the same URL. The [audit log](token-logins.md#a-login-is-refused) has its address.",
		},
		Done: "the application logs in, and `redoubt status` no longer shows `IssuerKeyUnknown`.",
	},
	{
		Code: IssuerUnavailable,
		Area: AreaNodes,
		Levels: []Level{
			{Severity: Critical, When: "The nodes have no valid keys of an issuer that a user names."},
			{Severity: Warning, When: "For a minute, the control plane has been unable to fetch the keys of such an issuer."},
		},
		Impact: "Open connections continue. New logins with tokens fail once the keys have expired, or the issuer signs with a new key.",
		Advice: "Run `redoubt issuer ls`, and check that the servers can reach that issuer. If its keys are about to expire, raise its `--keep-keys`.",
		Steps: []string{
			"Run `redoubt issuer ls` for the issuer's name, and `redoubt issuer show NAME` for the error. A standby's issuer may be registered only in the primary region, but both regions must reach it.",
			"If `redoubt issuer ls` lacks it after a change of regions, register it, and create its users with `redoubt user create NAME --cluster {cluster}`. The next steps need that.",
			"On each server, run `curl URL/.well-known/openid-configuration`. If that fails, fix the route, the name server or the issuer.",
			"If the issuer has a new CA, run `redoubt issuer update NAME --issuer-ca-file FILE`.",
			"If the outage lasts, run `redoubt issuer update NAME --keep-keys 7d`. That also makes expired keys valid again, including any that the issuer has withdrawn meanwhile.",
		},
		Done: "`redoubt issuer ls` prints the status `active`.",
	},
	{
		Code:   TokenLoginUnsupported,
		Area:   AreaNodes,
		Levels: []Level{{Severity: Warning, When: "A cluster has a user that logs in with tokens, and a node that is too old for it, as after a rollback."}},
		Impact: "That user gets `-WRONGPASS` from those nodes.",
		Advice: "Upgrade the cluster, or give the application a user with a password.",
		Steps: []string{
			"[Upgrade](upgrading.md) the cluster.",
			"If it must stay on its engine, run `redoubt user create NAME --cluster {cluster} --access-string RULES`, and give the application the printed login.",
		},
		Done: "`redoubt status` no longer shows `TokenLoginUnsupported`, or the application logs in with a password.",
	},
}
