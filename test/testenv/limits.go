package testenv

import "time"

// Patience is the limit against hangs for a test in real time. Only a failing test reaches it, so it is sized for a
// busy machine. A test needs no limit of its own, unless it checks a documented guarantee.
const Patience = 2 * time.Minute

// QuietPeriod is how long a test in real time watches for something that must not happen, such as a reply from a
// stopped server. Nothing may have to finish within it, so a busy machine cannot fail the test.
// Prefer virtual time, in which the wait is free and proves more.
const QuietPeriod = 200 * time.Millisecond
