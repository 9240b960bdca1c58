// Package advice lets each interface word the advice in an error.
//
// A job runs both under the CLI and in the control plane, and its errors say what to do. A flag is of no use to a
// caller of the API, who sets a field instead. So the job wraps such words as a Phrase:
//
//	fmt.Errorf("%w; copy again with %w", err, advice.Replace)
//
// The error's own text is the CLI's. The control plane prints it with a Wording.
package advice

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// Phrase is a part of an error message that depends on the interface. Its value is the CLI's wording. Wrap it with %w,
// because %s and %v hide it from Wording.Message.
type Phrase string

func (p Phrase) Error() string { return string(p) }

// Phrases of imports, both live and from files. Programs of different versions exchange them as text; see Wording.Text.
const (
	SkipUnsupported        Phrase = "--skip-unsupported"
	SkipUnsupportedIndexes Phrase = "--skip-unsupported-indexes"
	AllowIncomplete        Phrase = "--allow-incomplete"
)

// Phrases of live imports.
const (
	CancelImport   Phrase = "--cancel"
	EndImport      Phrase = "--end"
	Replace        Phrase = "--replace"
	WritersStopped Phrase = "--writers-stopped"
	TempDir        Phrase = "--temp-dir"
	CAOptions      Phrase = "--from-ca, --to-ca"
	RaiseDatabases Phrase = "start the cluster's nodes with --databases"
)

// Whole clauses of live imports. Each includes its separator, so that an interface can omit it.
const (
	AwaitResharding Phrase = ": wait for the resharding to end, or cancel it, and then import"
	RepeatImport    Phrase = ": run the import again"
	OpenShards      Phrase = "; open them with --end, then point your applications at the cluster"
	GivePassword    Phrase = ": give it as redis://:password@host, or in a file"
	PasswordSyntax  Phrase = "; a password alone is written redis://:password@host"
)

// Phrases of standby regions.
const (
	AdoptMirror Phrase = "use --from-mirror"
	RunMirror   Phrase = "run `redoubt mirror`"
)

// Wording has an interface's words for phrases. A phrase that it lacks keeps the CLI's, so nil is the CLI's wording.
type Wording map[Phrase]string

// Of returns the words for a phrase.
func (w Wording) Of(p Phrase) string {
	if words, ok := w[p]; ok {
		return words
	}
	return string(p)
}

// Message is the text of err in this wording, or "" for nil. Only the phrases that err wraps change, and not a key or
// a server's reply that happens to contain the same words.
func (w Wording) Message(err error) string {
	var causes []error
	switch err := err.(type) {
	case nil:
		return ""
	case Phrase:
		return w.Of(err)
	case interface{ Unwrap() []error }:
		causes = err.Unwrap()
	case interface{ Unwrap() error }:
		if cause := err.Unwrap(); cause != nil {
			causes = []error{cause}
		}
	}

	// A wrapper's text contains those of its causes, in order. Advice follows what it is about, so search from the end.
	rest, done := err.Error(), ""
	for _, cause := range slices.Backward(causes) {
		before, after, found := strings.CutLast(rest, cause.Error())
		if found {
			rest, done = before, w.Message(cause)+after+done
		}
	}
	return rest + done
}

// Text is Message for an error that another process has printed. Only its text has arrived, so every occurrence of a
// phrase changes.
func (w Wording) Text(printed string) string {
	// One phrase may begin with another, and the replacer tries them in order.
	longestFirst := func(a, b Phrase) int { return cmp.Compare(len(b), len(a)) }
	var pairs []string
	for _, p := range slices.SortedFunc(maps.Keys(w), longestFirst) {
		pairs = append(pairs, string(p), w[p])
	}
	return strings.NewReplacer(pairs...).Replace(printed)
}
