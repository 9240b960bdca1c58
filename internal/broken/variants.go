package broken

// Variant names a way in which Redoubt is broken. The zero value is none.
type Variant string

// The variants; All says what each of them does.
const (
	EarlyReply       Variant = "early-reply"
	DirtyRead        Variant = "dirty-read"
	PlainAppend      Variant = "plain-append"
	LeaseFromAnswer  Variant = "lease-from-answer"
	LeaseIgnored     Variant = "lease-ignored"
	LeaseEndTrusted  Variant = "lease-end-trusted"
	UnreadTail       Variant = "unread-tail"
	OldLogTrusted    Variant = "old-log-trusted"
	RelativeExpiry   Variant = "relative-expiry"
	SplitTransaction Variant = "split-transaction"
	UnboundedHead    Variant = "unbounded-head"
	TrimFirst        Variant = "trim-first"
	ShortSnapshot    Variant = "short-snapshot"
	KeptDirty        Variant = "kept-dirty"
	KeptBySeq        Variant = "kept-by-seq"
	NewerFormat      Variant = "newer-format"
	JoinedRequest    Variant = "joined-request"

	UnawaitedMemory Variant = "unawaited-memory"
	UnfairGate      Variant = "unfair-gate"
	AbandonedRuns   Variant = "abandoned-runs"
	HeldPopTimesOut Variant = "held-pop-times-out"

	UnorderedAppend    Variant = "unordered-append"
	AnyPredecessor     Variant = "any-predecessor"
	GapRetried         Variant = "gap-retried"
	LateAnswerBelieved Variant = "late-answer-believed"
	UncountedFlights   Variant = "uncounted-flights"

	ReleaseUnready      Variant = "release-unready"
	ServedAfterFence    Variant = "served-after-fence"
	TargetTimeout       Variant = "target-timeout"
	PositionOutsideUnit Variant = "position-outside-unit"

	UnloggedReply   Variant = "unlogged-reply"
	UnfencedLink    Variant = "unfenced-link"
	ExpiryIgnored   Variant = "expiry-ignored"
	RecoveryIgnored Variant = "recovery-ignored"
	ReplyGapIgnored Variant = "reply-gap-ignored"
	ReplyUncompared Variant = "reply-uncompared"
	HangUpIgnored   Variant = "hang-up-ignored"
	OffsetsFreed    Variant = "offsets-freed"

	StaleReference       Variant = "stale-reference"
	UncheckedReference   Variant = "unchecked-reference"
	UnresolvedSkipped    Variant = "unresolved-skipped"
	WatchedWriteIgnored  Variant = "watched-write-ignored"
	WatchedExpiryIgnored Variant = "watched-expiry-ignored"
	WatchGapIgnored      Variant = "watch-gap-ignored"
	UnconfirmedRefusal   Variant = "unconfirmed-refusal"
	RequeueRefused       Variant = "requeue-refused"
	UnrecordedMessage    Variant = "unrecorded-message"
	RepublishedByExec    Variant = "republished-by-exec"

	CacheKept         Variant = "cache-kept"
	PushConfirmsMulti Variant = "push-confirms-multi"
	ReleaseUncounted  Variant = "release-uncounted"

	UndecidedTakeover  Variant = "undecided-takeover"
	UnendedRelease     Variant = "unended-release"
	UncopiedRelease    Variant = "uncopied-release"
	ShortTakeover      Variant = "short-takeover"
	UntaggedStep       Variant = "untagged-step"
	UnfrozenPromotion  Variant = "unfrozen-promotion"
	UnfencedRejoin     Variant = "unfenced-rejoin"
	UnsavedRewind      Variant = "unsaved-rewind"
	EarlyCopy          Variant = "early-copy"
	ForgottenPromotion Variant = "forgotten-promotion"
)

// Info describes a variant.
type Info struct {
	Variant   Variant
	Invariant int    // that it breaks, as docs/ARCHITECTURE.md numbers them
	What      string // it does, for people
}

// Staged reports whether the variant shows only in an arranged sequence of events. The simulation has a
// scenario for each of these, and random faults are not expected to find them.
func (v Variant) Staged() bool {
	return v == AnyPredecessor || v == GapRetried || v == LateAnswerBelieved || v == UncountedFlights || v == KeptBySeq ||
		v == UnawaitedMemory || v == UnfairGate || v == AbandonedRuns || v == HeldPopTimesOut
}

// Sharded reports whether the variant shows only while slots move between shards.
func (v Variant) Sharded() bool {
	return v == ReleaseUnready || v == ServedAfterFence || v == TargetTimeout || v == PositionOutsideUnit
}

// Enumerated reports whether the variant is left to the enumeration of interleavings in relay/resume,
// and to a scenario of the simulation. Random faults are not expected to find it.
func (v Variant) Enumerated() bool {
	return v == UnfencedLink || v == ExpiryIgnored || v == RecoveryIgnored || v == ReplyGapIgnored || v == ReplyUncompared || v == HangUpIgnored ||
		v == CacheKept || v == PushConfirmsMulti || v == ReleaseUncounted || v == OffsetsFreed
}

// Scripted reports whether the variant is left to a scenario of resumption in the simulation. It depends on data, which
// the enumeration does not model.
func (v Variant) Scripted() bool {
	switch v {
	case StaleReference, UncheckedReference, UnresolvedSkipped, WatchedWriteIgnored, WatchedExpiryIgnored, WatchGapIgnored,
		UnconfirmedRefusal, RequeueRefused, UnrecordedMessage, RepublishedByExec:
		return true
	}
	return false
}

// Regional reports whether the variant shows only in a pair of regions. It is left to the enumeration of
// interleavings in region/pairing.
func (i Info) Regional() bool { return i.Invariant == 23 || i.Invariant == 24 }

// All lists the variants, in the order of what they break.
func All() []Info {
	return []Info{
		{EarlyReply, 1, "replies leave before the write that they depend on is committed"},
		{DirtyRead, 1, "reads of keys whose last write is not committed answer at once"},
		{PlainAppend, 2, "an append is a plain put, whoever leads and whatever the place holds, and is not given up when the term ends"},
		{UnorderedAppend, 2, "an append is stored even if its unconfirmed predecessor has not arrived"},
		{AnyPredecessor, 2, "an append follows whatever entry has the preceding seq"},
		{GapRetried, 2, "an append is repeated although etcd has lost its confirmed predecessor"},
		{LateAnswerBelieved, 2, "the refusal of a late request ends the term, although its entry was confirmed and trimmed"},
		{LeaseFromAnswer, 3, "the lease's deadline is counted from the answer's arrival and not from before the request"},
		{LeaseIgnored, 3, "a primary answers until etcd tells it that its term is over, whatever its own clock says"},
		{LeaseEndTrusted, 3, "a new primary does not wait for the one before, whose lease etcd may have ended early"},
		{UnreadTail, 4, "a replica is promoted without having applied the last entry that it received"},
		{OldLogTrusted, 4, "when etcd was restored from a backup, nodes drop what its log lacks and go on from there"},
		{RelativeExpiry, 5, "an expiry is logged as a time from now, which every node and every replay counts from its own now"},
		{SplitTransaction, 6, "every effect of a transaction goes into an entry of its own"},
		{UnboundedHead, 7, "neither admission nor the append minds the head's limit"},
		{UncountedFlights, 7, "the head's limit does not count the entries in flight"},
		{TrimFirst, 8, "entries leave etcd before the segment that holds them is uploaded"},
		{ShortSnapshot, 9, "a snapshot lacks the effects of the last entry that it says it holds"},
		{KeptDirty, 10, "a deposed primary keeps what it executed and did not commit, and goes on as a replica"},
		{KeptBySeq, 10, "a deposed primary takes any entry with the seq of an uncommitted write for that write"},
		{NewerFormat, 11, "an entry of a newer format is taken for an empty one"},
		{JoinedRequest, 14, "a fresh read takes the answer to the request that was under way when it came"},
		{ServedAfterFence, 19, "the source of a move continues to answer from the keys that it keeps after the fence and the release"},
		{TargetTimeout, 19, "the target of a move takes the slots when it has waited too long for the source's decision"},
		{ReleaseUnready, 20, "the source of a move releases the slots without the target's ready"},
		{PositionOutsideUnit, 20, "the target of a move stores the source position one unit later than the data"},
		{UnloggedReply, 22, "a write of a forwarded connection is logged without its record"},
		{UnfencedLink, 22, "a connection's old link continues to execute after it has resumed on the same primary"},
		{ExpiryIgnored, 22, "a connection resumes although its record may have expired"},
		{OffsetsFreed, 22, "a record's offsets are dropped together with its replies"},
		{RecoveryIgnored, 22, "a connection resumes although a recovery may have lost its record"},
		{ReplyGapIgnored, 22, "requests are executed again if the record lacks some of their replies"},
		{ReplyUncompared, 22, "a reply that was partly delivered is completed with the rest of a different one"},
		{HangUpIgnored, 22, "a relay sends requests again for a client that has closed its connection"},
		{StaleReference, 22, "a record refers to a value that has changed since it was read"},
		{UncheckedReference, 22, "a node fills a stored reply with its own value although the checksum differs"},
		{UnresolvedSkipped, 22, "a replay skips a record whose values it lacks"},
		{WatchedWriteIgnored, 22, "a carried WATCH survives a write to its key"},
		{WatchedExpiryIgnored, 22, "a carried WATCH survives the expiry of its key"},
		{WatchGapIgnored, 22, "a carried WATCH survives although the node does not know all writes since"},
		{UnconfirmedRefusal, 22, "a command that was refused inside MULTI is sent again to the next primary"},
		{RequeueRefused, 22, "a command that was answered QUEUED is refused for lack of room when it is sent again"},
		{UnrecordedMessage, 22, "a script that publishes while the log head fills up gets no record"},
		{RepublishedByExec, 22, "a transaction that may have published without a record runs again"},
		{CacheKept, 22, "a tracking client keeps its cache, although the next primary does not know its keys"},
		{PushConfirmsMulti, 22, "an invalidation confirms the first commands of an open transaction"},
		{ReleaseUncounted, 22, "requests that a relay has held back and then sent count as never sent"},
		{UndecidedTakeover, 23, "a standby takes over before the primary region has decided the switchover"},
		{UnendedRelease, 23, "a switchover is decided while a shard still accepts writes"},
		{UncopiedRelease, 23, "a switchover is decided before the standby's bucket has the whole log"},
		{ShortTakeover, 23, "a standby continues from its own position and not from the end of the log"},
		{UntaggedStep, 23, "a stale driver can change a shard's mode after a later step"},
		{UnfrozenPromotion, 24, "a promotion records its points while the shards still follow"},
		{UnfencedRejoin, 24, "a deposed region sets its log aside while it still accepts writes"},
		{UnsavedRewind, 24, "a deposed region rewinds without setting its log aside"},
		{EarlyCopy, 24, "a promoted region copies its log before the other region has rejoined"},
		{ForgottenPromotion, 24, "a region that rejoins ignores that its own promotion had already forked the log"},
		{UnawaitedMemory, 27, "commands run although the clients' memory has no room for their replies"},
		{UnfairGate, 27, "the newest of the waiting commands runs first, and the light lanes overtake without a bound"},
		{AbandonedRuns, 27, "a command that waits runs although its client has left"},
		{HeldPopTimesOut, 27, "a blocking pop times out while its key waits at a gate"},
	}
}
