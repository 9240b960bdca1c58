package config

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redoubtdb/redoubt/internal/config/autosnap"
	"github.com/redoubtdb/redoubt/internal/text/bytesize"
	"github.com/redoubtdb/redoubt/internal/text/moment"
)

// The kinds in this file have a syntax of their own. Their errors are Redis's.

// syntax is a kind whose values accept checks and returns as CONFIG GET shows them.
func syntax(name string, accept func(string) (string, error)) Kind {
	return Kind{name: name, parse: func(text string) (Value, error) {
		shown, err := accept(text)
		return Value{Text: shown}, err
	}}
}

var retention = Kind{Type: TypeRetention, name: "duration", parse: func(v string) (Value, error) {
	d, err := autosnap.ParseRetention(v)
	return Value{autosnap.FormatRetention(d), int64(d)}, err
}}

// interval is a duration that is kept as text, so that 0 differs from a missing value.
var interval = Kind{name: "duration", parse: func(v string) (Value, error) {
	d, err := moment.ParseDuration(strings.ToLower(strings.ReplaceAll(v, " ", "")))
	if err != nil || d < 0 || d > 365*24*time.Hour {
		return Value{}, invalid{"argument must be a duration of at most a year, such as 90m or 24h", "a duration of at most a year, such as 90m or 24h"}
	}
	return Value{v, int64(d)}, nil
}}

// sizeOrPercent is a size, or a percentage such as 10%, whose Value.Int is -10.
var sizeOrPercent = Kind{Type: TypeSize, Max: maxLong, name: "size or percentage", parse: func(v string) (Value, error) {
	bad := invalid{"argument must be a memory or percent value", "an amount of memory such as 256mb or a percentage such as 10%"}
	digits, isPercent := strings.CutSuffix(v, "%")
	if !isPercent {
		n, err := bytesize.ParseRedis(v)
		if err != nil {
			return Value{}, bad
		}
		return number(int64(n)), nil
	}
	n, err := strconv.ParseUint(digits, 10, 32)
	switch {
	case err != nil:
		return Value{}, bad
	case n > 100:
		return Value{}, invalid{"percentage argument must be less or equal to 100", bad.want}
	}
	return Value{FormatSizeOrPercent(-int64(n)), -int64(n)}, nil
}}

// FormatSizeOrPercent prints a number of bytes, or a negative number as a percentage.
func FormatSizeOrPercent(n int64) string {
	if n < 0 {
		return strconv.FormatInt(-n, 10) + "%"
	}
	return strconv.FormatInt(n, 10)
}

const eventLetters = "Ag$lshzxeKEtmdn"

var eventClasses = syntax("letters of "+eventLetters, func(v string) (string, error) {
	if strings.Trim(v, eventLetters) != "" {
		return "", invalid{"Invalid event class character. Use '" + eventLetters + "'.", "letters of " + eventLetters}
	}
	return v, nil
})

// percentiles are parsed by the engine, which reads numbers exactly as Redis does.
var percentiles = Kind{name: "numbers from 0 to 100", validate: func(v string) error {
	if v == "" {
		return nil
	}
	for word := range strings.SplitSeq(v, " ") {
		if n, err := strconv.ParseFloat(word, 64); err != nil || !(n >= 0 && n <= 100) || strings.ContainsAny(word, "xX") {
			return invalid{want: "numbers between 0 and 100, separated by single spaces"}
		}
	}
	return nil
}}

// OutputLimit is the client-output-buffer-limit of one class of clients.
type OutputLimit struct {
	Class      string // normal, slave or pubsub
	Hard, Soft int64
	SoftFor    time.Duration
}

var outputLimits = syntax("class hard soft seconds, repeated", func(v string) (string, error) {
	_, err := ParseOutputLimits(v)
	return v, err
})

// ParseOutputLimits reads "class hard soft seconds" for any number of classes.
func ParseOutputLimits(v string) ([]OutputLimit, error) {
	const want = `a class, a hard limit, a soft limit and seconds, once or more, such as "normal 256mb 64mb 60"`
	if v == "" {
		return nil, nil
	}
	words := strings.Split(v, " ")
	if len(words)%4 != 0 {
		return nil, invalid{"Wrong number of arguments in buffer limit configuration.", want}
	}
	var limits []OutputLimit
	for w := range slices.Chunk(words, 4) {
		class := strings.ToLower(w[0])
		switch class {
		case "normal", "slave", "pubsub":
		case "replica":
			class = "slave"
		default:
			return nil, invalid{"Invalid client class specified in buffer limit configuration.", want}
		}
		hard, err1 := bytesize.ParseRedis(w[1])
		soft, err2 := bytesize.ParseRedis(w[2])
		seconds, err3 := strconv.ParseInt(w[3], 10, 32)
		if err1 != nil || err2 != nil || err3 != nil || seconds < 0 {
			return nil, invalid{"Error in hard, soft or soft_seconds setting in buffer limit configuration.", want}
		}
		limits = append(limits, OutputLimit{class, int64(hard), int64(soft), time.Duration(seconds) * time.Second})
	}
	return limits, nil
}

// savePoints are pairs of seconds and changes.
var savePoints = syntax("seconds changes, repeated", func(v string) (string, error) {
	bad := invalid{redis: "Invalid save parameters"}
	words := strings.Fields(v)
	if len(words)%2 != 0 {
		return "", bad
	}
	for i, w := range words {
		if n, err := strconv.ParseInt(w, 10, 64); err != nil || n < int64(1-i%2) {
			return "", bad
		}
	}
	return strings.Join(words, " "), nil
})

var oomScores = syntax("three integers", func(v string) (string, error) {
	words := strings.Split(v, " ")
	if len(words) != 3 {
		return "", invalid{redis: "wrong number of arguments"}
	}
	for _, w := range words {
		if n, err := strconv.Atoi(w); err != nil || n < -2000 || n > 2000 {
			return "", invalid{redis: "Invalid oom-score-adj-values, elements must be between -2000 and 2000."}
		}
	}
	return v, nil
})

var hostName = syntax("host name", func(v string) (string, error) {
	if strings.Trim(v, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-.") != "" {
		return "", invalid{redis: "Hostnames may only contain alphanumeric characters, hyphens or dots"}
	}
	return v, nil
})

var titleVariable = regexp.MustCompile(`\{(title|listen-addr|server-mode|port|tls-port|unixsocket|config-file)\}`)

var processTitle = syntax("template", func(v string) (string, error) {
	blank := strings.TrimSpace(strings.ReplaceAll(v, "{title}", "")) == "" // {title} may be empty
	if blank || strings.ContainsAny(titleVariable.ReplaceAllString(v, ""), "{}") {
		return "", invalid{redis: "template format is invalid or contains unknown variables"}
	}
	return v, nil
})

var shutdownWord = oneOf("default", "save", "nosave", "now", "force")

var shutdownOptions = syntax("options of SHUTDOWN", func(v string) (string, error) {
	words := strings.Split(strings.ToLower(v), " ")
	for _, w := range words {
		if _, err := shutdownWord.Parse(w); err != nil {
			return "", err
		}
	}
	if slices.Contains(words, "save") && slices.Contains(words, "nosave") {
		return "", invalid{redis: "shutdown options SAVE and NOSAVE can't be used simultaneously"}
	}
	shown := slices.DeleteFunc(slices.Clone(shutdownWord.Words[1:]), func(w string) bool { return !slices.Contains(words, w) })
	if len(shown) == 0 {
		return "default", nil
	}
	return strings.Join(shown, " "), nil
})

// replicaPriority rejects 0, which would promise that a replica is never promoted.
var replicaPriority = count.then(func(v Value) (Value, error) {
	if v.Int == 0 {
		return Value{}, invalid{redis: "every node may become the primary"}
	}
	return v, nil
})

// protectedPath rejects every value, as Redis does for the settings that would let a client write files.
var protectedPath = syntax("protected path", func(string) (string, error) {
	return "", invalid{redis: "can't set protected config"}
})

// announcedHost refuses what would break a line of CLUSTER NODES.
var announcedHost = syntax("IP address or host name", func(v string) (string, error) {
	if strings.ContainsFunc(v, func(r rune) bool { return r <= ' ' || strings.ContainsRune(",@[]", r) }) {
		return "", invalid{redis: "Cluster announce IP must be a valid IPv4 or IPv6 address, or a host name"}
	}
	return v, nil
})
