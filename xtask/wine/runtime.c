/* The parts of Visual C++'s runtime that a Rust program needs. With them, it links against MinGW's import libraries. */
#include <windows.h>

int main(int argc, char **argv);

/* The compiler refers to these two symbols, but never reads them. */
int _fltused;
void *type_info_vftable __asm__("\"??_7type_info@@6B@\"");

/* The linker sorts the sections of a group by the suffix after `$`, so these markers enclose what Rust adds. */
#define MARKER(name, type, group) __attribute__((section(group), used)) type name = 0
typedef void (*Constructor)(void);
MARKER(first_thread_local, char, ".tls");
MARKER(last_thread_local, char, ".tls$ZZZ");
MARKER(first_tls_callback, const PIMAGE_TLS_CALLBACK, ".CRT$XLA");
MARKER(last_tls_callback, const PIMAGE_TLS_CALLBACK, ".CRT$XLZ");
MARKER(first_constructor, const Constructor, ".CRT$XCA");
MARKER(last_constructor, const Constructor, ".CRT$XCZ");

ULONG _tls_index;
const IMAGE_TLS_DIRECTORY _tls_used = {
    .StartAddressOfRawData = (ULONG_PTR)&first_thread_local,
    .EndAddressOfRawData = (ULONG_PTR)&last_thread_local,
    .AddressOfIndex = (ULONG_PTR)&_tls_index,
    .AddressOfCallBacks = (ULONG_PTR)(&first_tls_callback + 1),
};

void mainCRTStartup(void) {
    const Constructor volatile *next = &first_constructor;
    while (++next != &last_constructor) {
        if (*next) (*next)();
    }
    /* Rust gets its arguments from Windows. */
    ExitProcess(main(0, NULL));
}
