package resume

// Reason says why a connection is closed instead of resumed. It is sent in frames, and labels a metric.
type Reason string

// Ended is no failure: the node has ended the connection on purpose, as after QUIT or CLIENT KILL.
const Ended Reason = "ended"

// The failures.
const (
	SessionState Reason = "session_state" // it subscribes, monitors, or has other state that is not carried
	OldFormat    Reason = "unsupported"   // a node is too old, or has resumption turned off
	TooLarge     Reason = "too_large"     // its unconfirmed requests or replies exceeded a limit
	Expired      Reason = "expired"       // its record may have been dropped
	Recovered    Reason = "recovered"     // its record may have been lost with etcd
	Denied       Reason = "denied"        // its token or its login is not accepted
	Unlogged     Reason = "unlogged"      // a command whose effect is not logged may have run
	ReplyChanged Reason = "reply_changed" // the client has part of a reply that is now different
	ClientGone   Reason = "client_gone"   // the client did not wait
	NoPrimary    Reason = "no_primary"    // no primary could be reached in time
	Protocol     Reason = "protocol"      // the node sent something that this version does not understand
)

// The failures that only a relay finds. No frame carries them, because older relays do not know them.
const (
	MaxClients Reason = "max_clients" // the primary had reached maxclients
	Refused    Reason = "refused"     // the primary did not accept the relay or the client's address
	LinkFailed Reason = "link_failed" // a primary took it, but each link broke before it had made progress
)

// Failures lists every Reason but Ended.
func Failures() []Reason {
	return []Reason{
		SessionState, OldFormat, TooLarge, Expired, Recovered, Denied, Unlogged, ReplyChanged, ClientGone, NoPrimary, Protocol,
		MaxClients, Refused, LinkFailed,
	}
}
