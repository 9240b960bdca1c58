// Package takeover refuses to replace an installation that is still running out of this machine's reach.
//
// Its only evidence is in the bucket: heartbeats or reports of mirrors that change within [WatchTime]. Such evidence
// of life beats any flag of the operator. The checks write nothing, and fail if the bucket cannot be read.
package takeover
