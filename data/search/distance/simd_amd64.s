//go:build !purego

#include "textflag.h"

// SI, DI and DX point into a, b and next. CX counts the remaining bytes. Y0 to Y3 are independent sums, which
// hide the latency of FMA. Each step macro adds 32 bytes at an offset to one or two of them.

#define DOT32(at, sum, _) \
	VMOVUPS     at(SI), Y4; \
	VFMADD231PS at(DI), Y4, sum

#define L2OF32(at, sum, _) \
	VMOVUPS     at(SI), Y4;     \
	VSUBPS      at(DI), Y4, Y4; \
	VFMADD231PS Y4, Y4, sum

#define DOT64(at, sum, _) \
	VMOVUPD     at(SI), Y4; \
	VFMADD231PD at(DI), Y4, sum

#define L2OF64(at, sum, _) \
	VMOVUPD     at(SI), Y4;     \
	VSUBPD      at(DI), Y4, Y4; \
	VFMADD231PD Y4, Y4, sum

#define WIDEN(at) \
	VCVTPH2PS at(SI), Y4;      \
	VCVTPH2PS at(DI), Y5;      \
	VCVTPH2PS (at+16)(SI), Y6; \
	VCVTPH2PS (at+16)(DI), Y7

#define WIDENB(at) \
	VPMOVZXWD at(SI), Y4;      \
	VPMOVZXWD at(DI), Y5;      \
	VPMOVZXWD (at+16)(SI), Y6; \
	VPMOVZXWD (at+16)(DI), Y7; \
	VPSLLD    $16, Y4, Y4;     \
	VPSLLD    $16, Y5, Y5;     \
	VPSLLD    $16, Y6, Y6;     \
	VPSLLD    $16, Y7, Y7

#define PRODUCTS(sum, other) \
	VFMADD231PS Y5, Y4, sum; \
	VFMADD231PS Y7, Y6, other

#define SQUARES(sum, other) \
	VSUBPS      Y5, Y4, Y4;  \
	VSUBPS      Y7, Y6, Y6;  \
	VFMADD231PS Y4, Y4, sum; \
	VFMADD231PS Y6, Y6, other

#define DOT16(at, sum, other) WIDEN(at); PRODUCTS(sum, other)
#define L2OF16(at, sum, other) WIDEN(at); SQUARES(sum, other)
#define DOTB16(at, sum, other) WIDENB(at); PRODUCTS(sum, other)
#define L2OFB16(at, sum, other) WIDENB(at); SQUARES(sum, other)

// LOOP applies STEP to all blocks, four at a time while it can. It prefetches into the second-level cache, which
// has more requests in flight than the first.
#define LOOP(STEP) \
	VXORPS     Y0, Y0, Y0; \
	VXORPS     Y1, Y1, Y1; \
	VXORPS     Y2, Y2, Y2; \
	VXORPS     Y3, Y3, Y3; \
	JMP        test;       \
four:                      \
	PREFETCHT1 (DX);       \
	PREFETCHT1 64(DX);     \
	STEP(0, Y0, Y1);       \
	STEP(32, Y2, Y3);      \
	STEP(64, Y1, Y0);      \
	STEP(96, Y3, Y2);      \
	ADDQ       $128, SI;   \
	ADDQ       $128, DI;   \
	ADDQ       $128, DX;   \
	SUBQ       $128, CX;   \
test:                      \
	CMPQ       CX, $128;   \
	JAE        four;       \
	PREFETCHT1 (DX);       \
one:                       \
	TESTQ      CX, CX;     \
	JZ         done;       \
	STEP(0, Y0, Y1);       \
	ADDQ       $32, SI;    \
	ADDQ       $32, DI;    \
	SUBQ       $32, CX;    \
	JMP        one;        \
done:

// TOTAL32 and TOTAL64 leave the total of all lanes in X0, as a float64.
#define TOTAL32 \
	VADDPS       Y1, Y0, Y0; \
	VADDPS       Y3, Y2, Y2; \
	VADDPS       Y2, Y0, Y0; \
	VEXTRACTF128 $1, Y0, X1; \
	VADDPS       X1, X0, X0; \
	VHADDPS      X0, X0, X0; \
	VHADDPS      X0, X0, X0; \
	VCVTSS2SD    X0, X0, X0; \
	VZEROUPPER

#define TOTAL64 \
	VADDPD       Y1, Y0, Y0; \
	VADDPD       Y3, Y2, Y2; \
	VADDPD       Y2, Y0, Y0; \
	VEXTRACTF128 $1, Y0, X1; \
	VADDPD       X1, X0, X0; \
	VHADDPD      X0, X0, X0; \
	VZEROUPPER

// func simdDotB16(a, b, next *byte, n int) float64
TEXT ·simdDotB16(SB), NOSPLIT, $0-40
	MOVQ  a+0(FP), SI
	MOVQ  b+8(FP), DI
	MOVQ  next+16(FP), DX
	MOVQ  n+24(FP), CX
	LOOP(DOTB16)
	TOTAL32
	MOVSD X0, ret+32(FP)
	RET

// func simdSquaredL2ofB16(a, b, next *byte, n int) float64
TEXT ·simdSquaredL2ofB16(SB), NOSPLIT, $0-40
	MOVQ  a+0(FP), SI
	MOVQ  b+8(FP), DI
	MOVQ  next+16(FP), DX
	MOVQ  n+24(FP), CX
	LOOP(L2OFB16)
	TOTAL32
	MOVSD X0, ret+32(FP)
	RET

// func simdDot16(a, b, next *byte, n int) float64
TEXT ·simdDot16(SB), NOSPLIT, $0-40
	MOVQ  a+0(FP), SI
	MOVQ  b+8(FP), DI
	MOVQ  next+16(FP), DX
	MOVQ  n+24(FP), CX
	LOOP(DOT16)
	TOTAL32
	MOVSD X0, ret+32(FP)
	RET

// func simdSquaredL2of16(a, b, next *byte, n int) float64
TEXT ·simdSquaredL2of16(SB), NOSPLIT, $0-40
	MOVQ  a+0(FP), SI
	MOVQ  b+8(FP), DI
	MOVQ  next+16(FP), DX
	MOVQ  n+24(FP), CX
	LOOP(L2OF16)
	TOTAL32
	MOVSD X0, ret+32(FP)
	RET

// func simdDot32(a, b, next *byte, n int) float64
TEXT ·simdDot32(SB), NOSPLIT, $0-40
	MOVQ  a+0(FP), SI
	MOVQ  b+8(FP), DI
	MOVQ  next+16(FP), DX
	MOVQ  n+24(FP), CX
	LOOP(DOT32)
	TOTAL32
	MOVSD X0, ret+32(FP)
	RET

// func simdSquaredL2of32(a, b, next *byte, n int) float64
TEXT ·simdSquaredL2of32(SB), NOSPLIT, $0-40
	MOVQ  a+0(FP), SI
	MOVQ  b+8(FP), DI
	MOVQ  next+16(FP), DX
	MOVQ  n+24(FP), CX
	LOOP(L2OF32)
	TOTAL32
	MOVSD X0, ret+32(FP)
	RET

// func simdDot64(a, b, next *byte, n int) float64
TEXT ·simdDot64(SB), NOSPLIT, $0-40
	MOVQ  a+0(FP), SI
	MOVQ  b+8(FP), DI
	MOVQ  next+16(FP), DX
	MOVQ  n+24(FP), CX
	LOOP(DOT64)
	TOTAL64
	MOVSD X0, ret+32(FP)
	RET

// func simdSquaredL2of64(a, b, next *byte, n int) float64
TEXT ·simdSquaredL2of64(SB), NOSPLIT, $0-40
	MOVQ  a+0(FP), SI
	MOVQ  b+8(FP), DI
	MOVQ  next+16(FP), DX
	MOVQ  n+24(FP), CX
	LOOP(L2OF64)
	TOTAL64
	MOVSD X0, ret+32(FP)
	RET

// func hasF16C() bool
TEXT ·hasF16C(SB), NOSPLIT, $0-1
	MOVL  $1, AX
	XORL  CX, CX
	CPUID
	BTL   $29, CX
	SETCS ret+0(FP)
	RET
