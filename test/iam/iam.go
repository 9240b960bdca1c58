// Package iam evaluates AWS policies within one account, as AWS documents it: a request is
// allowed when a statement allows it and none denies it. It knows the part of the language that
// this project's policies use, and panics at any other, so that nothing passes unread. Which
// actions and condition keys a call comes with is for the test to say.
package iam

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Request is what is to be decided.
type Request struct {
	Principal        string // ARN of a role
	Action, Resource string
	Context          map[string]string // condition keys beside aws:PrincipalArn
}

// list is one string or several.
type list []string

func (l *list) UnmarshalJSON(b []byte) error {
	if b[0] != '[' {
		b = fmt.Appendf(nil, "[%s]", b)
	}
	return json.Unmarshal(b, (*[]string)(l))
}

type statement struct {
	Sid, Effect      string
	Principal        json.RawMessage
	Action, Resource list
	Condition        map[string]map[string]list
}

// Allowed decides a request by the principal's own policies and those of the resource. The account
// as a principal allows nothing by itself: it leaves that to its roles' policies.
func Allowed(r Request, policies ...string) bool {
	allowed := false
	for _, text := range policies {
		var policy struct {
			Version   string
			Statement []statement
		}
		d := json.NewDecoder(strings.NewReader(text))
		d.DisallowUnknownFields()
		must(d.Decode(&policy))
		for _, s := range policy.Statement {
			if !r.meets(s) {
				continue
			}
			if s.Effect != "Allow" {
				return false
			}
			allowed = true
		}
	}
	return allowed
}

func (r Request) meets(s statement) bool {
	met := r.is(s.Principal) && r.like(s.Action, r.Action) && r.like(s.Resource, r.Resource)
	for operator, keys := range s.Condition {
		for key, values := range keys {
			met = r.holds(operator, key, values) && met
		}
	}
	return met
}

func (r Request) is(principal json.RawMessage) bool {
	if principal == nil || string(principal) == `"*"` {
		return true
	}
	var named map[string]list
	must(json.Unmarshal(principal, &named))
	return slices.Contains(named["AWS"], "*") || slices.Contains(named["AWS"], r.Principal)
}

func (r Request) holds(operator, key string, values list) bool {
	value, there := r.Context[key]
	if key == "aws:PrincipalArn" {
		value, there = r.Principal, true
	}
	switch operator {
	case "Null":
		return slices.Contains(values, strconv.FormatBool(!there))
	case "StringEquals", "Bool":
		return there && slices.Contains(values, value)
	case "StringEqualsIfExists":
		return !there || slices.Contains(values, value)
	case "StringNotEquals":
		return !there || !slices.Contains(values, value)
	case "StringLike", "ArnLike", "ArnEquals":
		return there && r.like(values, value)
	case "NumericLessThan":
		return there && number(value) < number(values[0])
	}
	panic("iam: unknown operator " + operator)
}

// like reports whether one of the patterns matches, with the request's values for their variables.
func (r Request) like(patterns list, s string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool {
		for key, value := range r.Context {
			pattern = strings.ReplaceAll(pattern, "${"+key+"}", value)
		}
		pattern = strings.NewReplacer(`\*`, ".*", `\?`, ".").Replace(regexp.QuoteMeta(pattern))
		return regexp.MustCompile("^" + pattern + "$").MatchString(s)
	})
}

func number(s string) float64 {
	n, err := strconv.ParseFloat(s, 64)
	must(err)
	return n
}

func must(err error) {
	if err != nil {
		panic("iam: " + err.Error())
	}
}
