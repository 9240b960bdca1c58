package restorecmd

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/redoubtdb/redoubt/cmd/cli/output"
	"github.com/redoubtdb/redoubt/internal/text/moment"
	"github.com/redoubtdb/redoubt/internal/text/printable"
	"github.com/redoubtdb/redoubt/jobs/restore"
)

// keysShown is how many keys a line names.
const keysShown = 5

// someKeys names the first keys, and their databases other than 0.
func someKeys(k restore.Keys) string {
	var names []string
	for _, key := range k.Examples[:min(len(k.Examples), keysShown)] {
		if key.DB != 0 {
			key.Name = fmt.Sprintf("[%d] %s", key.DB, key.Name)
		}
		names = append(names, key.Name)
	}
	if k.Count > len(names) {
		names = append(names, "...")
	}
	return strings.Join(names, ", ")
}

func describePoint(b restore.Basis) string {
	if b.Request.BeforeFlush {
		return "just before the flush at " + moment.Format(b.Time)
	}
	if b.Sharded() {
		return fmt.Sprintf("%s (entries %v)", moment.Format(b.Time), b.Cut)
	}
	if b.Units > 0 {
		return fmt.Sprintf("%s (entry %d and %s of the next)", moment.Format(b.Time), b.Seq, output.Plural(b.Units, "unit", "units"))
	}
	return fmt.Sprintf("%s (entry %d)", moment.Format(b.Time), b.Seq)
}

// planPosition is the value of --at-seq for the state in which a plan was made.
func planPosition(b restore.Basis) string {
	if b.Sharded() {
		return b.Positions().String()
	}
	return fmt.Sprint(b.Position)
}

// unrecorded is a line about the keys whose outcome is no longer known, or "".
func unrecorded(s *restore.Status) string {
	if s.Unrecorded == 0 {
		return ""
	}
	return fmt.Sprintf("The counts omit %s on shards that have since been removed or had another restore.\n", output.Plural(s.Unrecorded, "key", "keys"))
}

func countIndexes(s restore.Summary) string {
	return output.Plural(len(s.Indexes), "search index or alias", "search indexes or aliases")
}

// restoreQuestion asks whether to apply a plan.
func restoreQuestion(s restore.Summary) string {
	question := "Change " + output.Plural(s.Steps(), "key", "keys")
	if len(s.Indexes) > 0 {
		question += " and create " + countIndexes(s)
	}
	return question + "?"
}

// unmatched explains an empty plan whose patterns have found no difference, and is "" for any other. A plan reads only
// the keys that were written since the restore point, so it cannot tell a wrong pattern from unchanged keys.
func unmatched(s restore.Summary) string {
	r := s.Basis.Request
	if len(r.Match) == 0 || slices.Contains(r.Match, "*") || s.Changed.Count+s.Added.Count+s.Expired.Count > 0 {
		return ""
	}
	text := strings.Join(selectionFlags(r), " ") + " matched no key that has been changed or deleted since then. Check the pattern and the time.\n"
	if !strings.ContainsAny(strings.Join(r.Match, ""), "*?[") {
		text += "--match compares whole keys. For a prefix, add *, as in --match 'user:*'.\n"
	}
	return text
}

func printRestorePlan(w io.Writer, s restore.Summary) error {
	var text strings.Builder
	fmt.Fprintf(&text, "Plan to restore to %s:\n", describePoint(s.Basis))
	line := func(verb string, k restore.Keys, why string) {
		if k.Count > 0 {
			fmt.Fprintf(&text, "  %-9s  %s%s: %s\n", verb, output.Plural(k.Count, "key", "keys"), why, someKeys(k))
		}
	}
	line("create", s.Create, "")
	if len(s.Indexes) > 0 {
		fmt.Fprintf(&text, "  %-9s  %s: %s\n", "create", countIndexes(s), printable.Line(strings.Join(s.Indexes, ", ")))
	}
	line("overwrite", s.Overwrite, "")
	line("including", s.ExpiredEarly, " that expired early")
	line("delete", s.Delete, "")
	line("leave", s.Changed, " changed since (--overwrite resets them)")
	line("leave", s.Added, " added since (--exact deletes them)")
	line("leave", s.Expired, " whose TTL of that time has run out")
	if s.Empty() {
		text.WriteString("There is nothing to restore.\n")
		text.WriteString(unmatched(s))
	} else if s.Bytes >= 1<<20 {
		fmt.Fprintf(&text, "The data grows by about %s.\n", output.Size(s.Bytes))
	}
	for _, note := range s.Notes {
		fmt.Fprintf(&text, "Note: %s\n", note)
	}
	_, err := io.WriteString(w, text.String())
	return err
}

func printRestoreResult(w io.Writer, r Result) error {
	var text strings.Builder
	fmt.Fprintf(&text, "Restored %d of %s: %d created, %d overwritten, %d deleted.\n",
		r.Created+r.Overwritten+r.Deleted, output.Plural(r.Steps+r.LeftKeys.Count, "key", "keys"), r.Created, r.Overwritten, r.Deleted)
	if left := r.LeftKeys; left.Count > 0 {
		fmt.Fprintf(&text, "  left %s changed since (--overwrite resets them): %s\n", output.Plural(left.Count, "key", "keys"), someKeys(left))
	}
	skipped := func(n int, why string, seen restore.Keys) {
		if n == 0 {
			return
		}
		if seen.Count > 0 {
			why += ": " + someKeys(restore.Keys{Count: n, Examples: seen.Examples})
		}
		fmt.Fprintf(&text, "  skipped %s %s\n", output.Plural(n, "key", "keys"), why)
	}
	skipped(r.Skipped, "written after the plan was made", r.SkippedKeys)
	skipped(r.Expired, "whose TTL ran out after the plan was made", restore.Keys{})
	skipped(r.Denied, "that the user may not write", r.DeniedKeys)
	fmt.Fprintf(&text, "%sThe state before this restore is --at-seq %s.\n", unrecorded(&r.Status), planPosition(r.Basis))
	// Without the same selection, an exact restore would discard the later writes to all other keys.
	if flags := selectionFlags(r.Basis.Request); flags != nil {
		fmt.Fprintf(&text, "To return only these keys to it, add: --exact %s\n", strings.Join(flags, " "))
	}
	_, err := io.WriteString(w, text.String())
	return err
}

// selectionFlags returns the flags that select a request's keys, quoted for a shell, or nil for all keys.
func selectionFlags(r restore.Request) (flags []string) {
	escaped := slices.ContainsFunc(r.Match, func(pattern string) bool {
		return !utf8.ValidString(pattern) || strings.ContainsFunc(pattern, func(c rune) bool { return !strconv.IsPrint(c) })
	})
	if escaped {
		flags = append(flags, "--escaped")
	}
	for _, pattern := range r.Match {
		if escaped {
			quoted := strconv.Quote(pattern)
			pattern = quoted[1 : len(quoted)-1]
		}
		flags = append(flags, "--match", output.ShellQuote(pattern))
	}
	for _, db := range r.DBs {
		flags = append(flags, "--db", strconv.Itoa(db))
	}
	return flags
}

func printRestoreStatus(w io.Writer, s *restore.Status) error {
	if s == nil {
		_, err := fmt.Fprintln(w, "There has been no restore.")
		return err
	}
	req := s.Basis.Request
	var patterns []string
	for _, p := range req.Match {
		patterns = append(patterns, string(output.AppendArg(nil, []byte(p))))
	}
	err := output.Details(w, [][2]string{
		{"state", string(s.State)},
		{"restore to", describePoint(s.Basis)},
		{"mode", string(req.Mode)},
		{"keys", cmp.Or(strings.Join(patterns, " "), "all")},
		{"databases", cmp.Or(strings.Trim(fmt.Sprint(req.DBs), "[]"), "all")},
		{"planned", fmt.Sprintf("%s (entry %s) by user %s", moment.Format(s.Basis.Planned), planPosition(s.Basis), s.User)},
		{"progress", fmt.Sprintf("%d of %s", s.Done(), output.Plural(s.Steps, "key", "keys"))},
		{"restored", fmt.Sprintf("%d created, %d overwritten, %d deleted", s.Created, s.Overwritten, s.Deleted)},
		{"skipped", fmt.Sprintf("%d written after the plan, %d expired, %d denied", s.Skipped, s.Expired, s.Denied)},
	})
	if err == nil {
		_, err = io.WriteString(w, unrecorded(s))
	}
	return err
}
