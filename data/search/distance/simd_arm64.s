//go:build !purego

#include "textflag.h"

// Vector instructions that Go's assembler lacks. The arguments are register numbers: d = n op m.
#define FADD4S(m, n, d) WORD $(0x4E20D400 | (m)<<16 | (n)<<5 | (d))
#define FADD2D(m, n, d) WORD $(0x4E60D400 | (m)<<16 | (n)<<5 | (d))
#define FSUB4S(m, n, d) WORD $(0x4EA0D400 | (m)<<16 | (n)<<5 | (d))
#define FSUB2D(m, n, d) WORD $(0x4EE0D400 | (m)<<16 | (n)<<5 | (d))
#define FADDP4S(m, n, d) WORD $(0x6E20D400 | (m)<<16 | (n)<<5 | (d))
#define FADDP2D(m, n, d) WORD $(0x6E60D400 | (m)<<16 | (n)<<5 | (d))
#define FCVTL(n, d) WORD $(0x0E217800 | (n)<<5 | (d))
#define FCVTL2(n, d) WORD $(0x4E217800 | (n)<<5 | (d))
#define SHLL(n, d) WORD $(0x2E613800 | (n)<<5 | (d))
#define SHLL2(n, d) WORD $(0x6E613800 | (n)<<5 | (d))

// R0, R1 and R2 point into a, b and next. R3 counts the remaining bytes. V0 to V3 are independent sums, which
// hide the latency of FMLA. Components of a are loaded into V4 to V7, and those of b into V16 to V19.

#define LOAD \
	VLD1.P 64(R0), [V4.B16, V5.B16, V6.B16, V7.B16]; \
	VLD1.P 64(R1), [V16.B16, V17.B16, V18.B16, V19.B16]

// WIDEN loads half a block of 16-bit components.
#define WIDEN \
	VLD1.P 32(R0), [V20.B16, V21.B16]; \
	VLD1.P 32(R1), [V22.B16, V23.B16]; \
	FCVTL(20, 4); FCVTL2(20, 5); FCVTL(21, 6); FCVTL2(21, 7); \
	FCVTL(22, 16); FCVTL2(22, 17); FCVTL(23, 18); FCVTL2(23, 19)

// WIDENB does the same for bfloat16.
#define WIDENB \
	VLD1.P 32(R0), [V20.B16, V21.B16]; \
	VLD1.P 32(R1), [V22.B16, V23.B16]; \
	SHLL(20, 4); SHLL2(20, 5); SHLL(21, 6); SHLL2(21, 7); \
	SHLL(22, 16); SHLL2(22, 17); SHLL(23, 18); SHLL2(23, 19)

#define PRODUCTS32 \
	VFMLA V4.S4, V16.S4, V0.S4; \
	VFMLA V5.S4, V17.S4, V1.S4; \
	VFMLA V6.S4, V18.S4, V2.S4; \
	VFMLA V7.S4, V19.S4, V3.S4

#define SQUARES32 \
	FSUB4S(16, 4, 4); FSUB4S(17, 5, 5); FSUB4S(18, 6, 6); FSUB4S(19, 7, 7); \
	VFMLA V4.S4, V4.S4, V0.S4; \
	VFMLA V5.S4, V5.S4, V1.S4; \
	VFMLA V6.S4, V6.S4, V2.S4; \
	VFMLA V7.S4, V7.S4, V3.S4

// Each step macro adds one block to the sums.
#define DOTB16 WIDENB; PRODUCTS32; WIDENB; PRODUCTS32
#define L2OFB16 WIDENB; SQUARES32; WIDENB; SQUARES32
#define DOT16 WIDEN; PRODUCTS32; WIDEN; PRODUCTS32
#define L2OF16 WIDEN; SQUARES32; WIDEN; SQUARES32
#define DOT32 LOAD; PRODUCTS32
#define L2OF32 LOAD; SQUARES32

#define DOT64 \
	LOAD; \
	VFMLA V4.D2, V16.D2, V0.D2; \
	VFMLA V5.D2, V17.D2, V1.D2; \
	VFMLA V6.D2, V18.D2, V2.D2; \
	VFMLA V7.D2, V19.D2, V3.D2

#define L2OF64 \
	LOAD; \
	FSUB2D(16, 4, 4); FSUB2D(17, 5, 5); FSUB2D(18, 6, 6); FSUB2D(19, 7, 7); \
	VFMLA V4.D2, V4.D2, V0.D2; \
	VFMLA V5.D2, V5.D2, V1.D2; \
	VFMLA V6.D2, V6.D2, V2.D2; \
	VFMLA V7.D2, V7.D2, V3.D2

// LOOP applies STEP to all blocks.
#define LOOP(STEP) \
	VEOR V0.B16, V0.B16, V0.B16; \
	VEOR V1.B16, V1.B16, V1.B16; \
	VEOR V2.B16, V2.B16, V2.B16; \
	VEOR V3.B16, V3.B16, V3.B16; \
block:                           \
	PRFM (R2), PLDL1KEEP;        \
	STEP;                        \
	ADD  $64, R2;                \
	SUBS $64, R3;                \
	BNE  block

// TOTAL32 and TOTAL64 leave the total of all lanes in F0, as a float64.
#define TOTAL32 \
	FADD4S(1, 0, 0); FADD4S(3, 2, 2); FADD4S(2, 0, 0); \
	FADDP4S(0, 0, 0); FADDP4S(0, 0, 0); \
	FCVTSD F0, F0

#define TOTAL64 \
	FADD2D(1, 0, 0); FADD2D(3, 2, 2); FADD2D(2, 0, 0); \
	FADDP2D(0, 0, 0)

// func simdDotB16(a, b, next *byte, n int) float64
TEXT ·simdDotB16(SB), NOSPLIT, $0-40
	MOVD  a+0(FP), R0
	MOVD  b+8(FP), R1
	MOVD  next+16(FP), R2
	MOVD  n+24(FP), R3
	LOOP(DOTB16)
	TOTAL32
	FMOVD F0, ret+32(FP)
	RET

// func simdSquaredL2ofB16(a, b, next *byte, n int) float64
TEXT ·simdSquaredL2ofB16(SB), NOSPLIT, $0-40
	MOVD  a+0(FP), R0
	MOVD  b+8(FP), R1
	MOVD  next+16(FP), R2
	MOVD  n+24(FP), R3
	LOOP(L2OFB16)
	TOTAL32
	FMOVD F0, ret+32(FP)
	RET

// func simdDot16(a, b, next *byte, n int) float64
TEXT ·simdDot16(SB), NOSPLIT, $0-40
	MOVD  a+0(FP), R0
	MOVD  b+8(FP), R1
	MOVD  next+16(FP), R2
	MOVD  n+24(FP), R3
	LOOP(DOT16)
	TOTAL32
	FMOVD F0, ret+32(FP)
	RET

// func simdSquaredL2of16(a, b, next *byte, n int) float64
TEXT ·simdSquaredL2of16(SB), NOSPLIT, $0-40
	MOVD  a+0(FP), R0
	MOVD  b+8(FP), R1
	MOVD  next+16(FP), R2
	MOVD  n+24(FP), R3
	LOOP(L2OF16)
	TOTAL32
	FMOVD F0, ret+32(FP)
	RET

// func simdDot32(a, b, next *byte, n int) float64
TEXT ·simdDot32(SB), NOSPLIT, $0-40
	MOVD  a+0(FP), R0
	MOVD  b+8(FP), R1
	MOVD  next+16(FP), R2
	MOVD  n+24(FP), R3
	LOOP(DOT32)
	TOTAL32
	FMOVD F0, ret+32(FP)
	RET

// func simdSquaredL2of32(a, b, next *byte, n int) float64
TEXT ·simdSquaredL2of32(SB), NOSPLIT, $0-40
	MOVD  a+0(FP), R0
	MOVD  b+8(FP), R1
	MOVD  next+16(FP), R2
	MOVD  n+24(FP), R3
	LOOP(L2OF32)
	TOTAL32
	FMOVD F0, ret+32(FP)
	RET

// func simdDot64(a, b, next *byte, n int) float64
TEXT ·simdDot64(SB), NOSPLIT, $0-40
	MOVD  a+0(FP), R0
	MOVD  b+8(FP), R1
	MOVD  next+16(FP), R2
	MOVD  n+24(FP), R3
	LOOP(DOT64)
	TOTAL64
	FMOVD F0, ret+32(FP)
	RET

// func simdSquaredL2of64(a, b, next *byte, n int) float64
TEXT ·simdSquaredL2of64(SB), NOSPLIT, $0-40
	MOVD  a+0(FP), R0
	MOVD  b+8(FP), R1
	MOVD  next+16(FP), R2
	MOVD  n+24(FP), R3
	LOOP(L2OF64)
	TOTAL64
	FMOVD F0, ret+32(FP)
	RET
