/* The PKCS#11 module REAL with a faulty C_Sign: it fails while the file "fails" exists, and never returns if "hangs" does. */
#include <dlfcn.h>
#include <string.h>
#include <unistd.h>

enum { FUNCTIONS = 68, SIGN = 43, CKR_DEVICE_ERROR = 48 };
typedef unsigned long ulong;

/* The version, and then the functions. */
static void *list[1 + FUNCTIONS];
static ulong (*real_sign)(ulong, void *, ulong, void *, void *);

static ulong sign(ulong session, void *data, ulong length, void *signature, void *signature_length) {
  if (access("fails", F_OK) == 0) return CKR_DEVICE_ERROR;
  if (access("hangs", F_OK) == 0)
    for (;;) pause();
  return real_sign(session, data, length, signature, signature_length);
}

ulong C_GetFunctionList(void **result) {
  ulong (*real)(void **) = dlsym(dlopen(REAL, RTLD_NOW | RTLD_DEEPBIND), "C_GetFunctionList");
  ulong status = real(result);
  memcpy(list, *result, sizeof list);
  real_sign = list[1 + SIGN];
  list[1 + SIGN] = sign;
  *result = list;
  return status;
}
