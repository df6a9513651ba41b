#include "textflag.h"

TEXT ·intercept(SB), NOSPLIT, $0-0
	MOVQ runtime·vdsoClockgettimeSym(SB), AX
	MOVQ AX, ·kernel(SB)
	LEAQ shifted<>(SB), AX
	MOVQ AX, runtime·vdsoClockgettimeSym(SB)
	RET

// shifted is clock_gettime with C's calling convention: the clock in DI, the timespec in SI.
TEXT shifted<>(SB), NOSPLIT|NOFRAME, $0-0
	PUSHQ DI
	PUSHQ SI
	PUSHQ SI // aligns the stack
	MOVQ  ·kernel(SB), AX
	CALL  AX
	POPQ  SI
	POPQ  SI
	POPQ  DI
	TESTL DI, DI // CLOCK_REALTIME is 0
	JNE   done
	MOVQ  ·shift(SB), CX
	ADDQ  CX, (SI)

done:
	RET
