//go:build !purego

#include "go_asm.h"
#include "textflag.h"

// The first message has its state in X1 and X2 and its last sixteen words in X3 to X6, the second
// in X7 and X8, and X9 to X12.

// LOAD reads four words of each message.
#define LOAD(at, w, v) \
	MOVOU  (at)(SI), w;    \
	MOVOU  (64+at)(SI), v; \
	PSHUFB X13, w;         \
	PSHUFB X13, v

// NEXT replaces the oldest four words, w0, by those that follow w3.
#define NEXT(w0, w1, w2, w3) \
	SHA256MSG1 w1, w0;          \
	VPALIGNR   $4, w2, w3, X13; \
	PADDD      X13, w0;         \
	SHA256MSG2 w3, w0

// FOUR is four rounds of one message, from round n on.
#define FOUR(n, w, abef, cdgh) \
	VPADDD      (constants_rounds+4*(n))(AX), w, X0; \
	SHA256RNDS2 X0, abef, cdgh;                      \
	PSHUFD      $0x0e, X0, X0;                       \
	SHA256RNDS2 X0, cdgh, abef

#define BOTH(n, w, v) FOUR(n, w, X1, X2); FOUR(n, v, X7, X8)

#define SIXTEEN(n) \
	NEXT(X3, X4, X5, X6); NEXT(X9, X10, X11, X12); BOTH(n, X3, X9);    \
	NEXT(X4, X5, X6, X3); NEXT(X10, X11, X12, X9); BOTH(n+4, X4, X10); \
	NEXT(X5, X6, X3, X4); NEXT(X11, X12, X9, X10); BOTH(n+8, X5, X11); \
	NEXT(X6, X3, X4, X5); NEXT(X12, X9, X10, X11); BOTH(n+12, X6, X12)

// STORE adds the initial state and writes a to h, big-endian.
#define STORE(at, abef, cdgh) \
	VPADDD      constants_abef(AX), abef, abef; \
	VPADDD      constants_cdgh(AX), cdgh, cdgh; \
	VPUNPCKHQDQ abef, cdgh, X3;                 \
	VPUNPCKLQDQ abef, cdgh, X4;                 \
	VPSHUFB     constants_all(AX), X3, X3;      \
	VPSHUFB     constants_all(AX), X4, X4;      \
	MOVOU       X3, (at)(DI);                   \
	MOVOU       X4, (16+at)(DI)

TEXT ·sumTwo(SB), NOSPLIT, $0-24
	MOVQ  sums+0(FP), DI
	MOVQ  blocks+8(FP), SI
	MOVQ  c+16(FP), AX
	MOVOU constants_abef(AX), X1
	MOVOU constants_cdgh(AX), X2
	MOVO  X1, X7
	MOVO  X2, X8
	MOVOU constants_words(AX), X13
	LOAD(0, X3, X9); BOTH(0, X3, X9)
	LOAD(16, X4, X10); BOTH(4, X4, X10)
	LOAD(32, X5, X11); BOTH(8, X5, X11)
	LOAD(48, X6, X12); BOTH(12, X6, X12)
	SIXTEEN(16)
	SIXTEEN(32)
	SIXTEEN(48)
	STORE(0, X1, X2)
	STORE(32, X7, X8)
	RET

TEXT ·hasSHA(SB), NOSPLIT, $0-1
	MOVL  $7, AX
	XORL  CX, CX
	CPUID
	BTL   $29, BX
	SETCS ret+0(FP)
	RET
