package users

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"github.com/redoubtdb/redoubt/data/acl"
	"github.com/redoubtdb/redoubt/data/command"
	"github.com/redoubtdb/redoubt/internal/sys/atomicfile"
	"github.com/redoubtdb/redoubt/internal/text/textfile"
)

// readFile reads the users of the ACL file.
func (u *Registry) readFile() (map[string]*acl.User, error) {
	b, err := os.ReadFile(u.file)
	if err != nil {
		var why *os.PathError
		if errors.As(err, &why) {
			err = why.Err
		}
		return nil, command.Error(fmt.Sprintf("Error loading ACLs, opening file '%s': %v", u.file, err))
	}
	if text, err := textfile.Decode(b); err == nil { // else its patterns are binary, as ACL SAVE may write them
		b = text
	}
	if loneCR.Match(b) { // a comment or a password would swallow the lines behind it
		return nil, fmt.Errorf("%s has lines that end with CR alone: save it with LF or CRLF", u.file)
	}
	text := string(aclComment.ReplaceAll(b, nil))
	users, err := u.grammar.ParseFile(u.file, text)
	if err != nil {
		return nil, fmt.Errorf("%w%s", err, explainACL(u.grammar, text))
	}
	return users, nil
}

// explainACL is a sentence to follow Redis's words on a refused file, which name only the line; or nothing.
// It quotes no word: that may be a part of a password.
func explainACL(g acl.Grammar, text string) string {
	for i, line := range strings.Split(text, "\n") {
		if _, err := g.ParseFile("", line); err == nil {
			continue
		}
		indent := len(line) - len(strings.TrimLeft(line, " \t"))
		for column, r := range []rune(strings.TrimRight(line, " \t\r")) {
			if column >= indent && !unicode.IsPrint(r) {
				return fmt.Sprintf(". Line %d has the invisible character %U in column %d: put plain spaces between words", i+1, r, column+1)
			}
		}
		words := strings.Fields(line)
		if len(words) < 3 || words[0] != "user" {
			return ""
		}
		_, err := g.Apply(g.New(words[1]), words[2:]...)
		if bad, ok := errors.AsType[*acl.RuleError](err); ok && errors.Is(err, acl.ErrSyntax) {
			if at := slices.Index(words[2:], bad.Rule); at >= 0 {
				return fmt.Sprintf(". Word %d of line %d is no rule, such as on, >password, ~keys, &channels or +command; rules have no quotes or spaces", at+3, i+1)
			}
		}
		return ""
	}
	return ""
}

var (
	aclComment = regexp.MustCompile(`(?m)^[ \t]*#.*`)
	loneCR     = regexp.MustCompile(`[^\n]\r[ \t]*user `)
)

// Declare makes a user of a line of the configuration. Its error quotes no password.
func (u *Registry) Declare(name string, rules []string) error {
	if !acl.ValidName(name) {
		return errors.New("a user's name cannot have spaces")
	}
	user, err := u.grammar.Apply(u.grammar.New(name), rules...)
	var bad *acl.RuleError
	switch {
	case err == nil:
		u.put(user)
		return nil
	case !errors.As(err, &bad):
		return errors.New("a selector's parenthesis is not closed")
	case errors.Is(err, acl.ErrUnknownCommand) && !acl.MayHoldPassword(bad.Rule):
		return err
	}
	return bad.Err
}

// load makes the users of the ACL file those of a node that begins.
func (u *Registry) load() error {
	all, err := u.readFile()
	if err != nil {
		return fmt.Errorf("users: %w", err)
	}
	for _, user := range all {
		u.put(user)
	}
	return nil
}

// save makes the ACL file what the users are now: wholly or not at all, and on disk when
// it returns.
func (u *Registry) save() error {
	var all []*acl.User
	for _, name := range u.names() {
		all = append(all, u.Get(name))
	}
	text, err := u.grammar.FormatFile(all)
	if err == nil {
		err = atomicfile.Write(u.file, []byte(text), 0o600)
	}
	if err != nil {
		return fmt.Errorf("save users: %w", err)
	}
	return nil
}
