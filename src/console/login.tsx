import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { WhoAmI } from '../server/admin/http/api-types.ts';
import { get, setCredentials } from './api.ts';
import { useLoginRequests } from './login-request.ts';
import { Dialog } from './ui/dialog.tsx';
import { Icon } from './ui/icon.tsx';
import { Button } from './ui/parts.tsx';

interface Props {
  user: string | null;
  onChange: (user: string | null) => void;
}

const GRANTS_NOTHING = 'These credentials grant nothing. Check the user and the password.';

export function Login({ user, onChange }: Props): VNode {
  const [isOpen, setOpen] = useState(false);
  const [wasRefused, setRefused] = useState(false);
  useLoginRequests(() => setOpen(true));
  const close = (): void => {
    setOpen(false);
    setRefused(false);
  };
  const logOut = (): void => {
    setCredentials(null);
    onChange(null);
  };
  const logIn = async (field: (name: string) => string): Promise<void> => {
    setCredentials(`${field('user')}:${field('password')}`);
    try {
      const { grants } = await get<WhoAmI>('whoami', { verify: true }, AbortSignal.timeout(10_000));
      setRefused(!grants);
      if (!grants && field('anyway') === '') throw new Error(GRANTS_NOTHING);
    } catch (error) {
      logOut();
      throw error;
    }
    onChange(field('user'));
  };
  return (
    <>
      <Button onClick={user === null ? () => setOpen(true) : logOut}>
        <Icon name="user" />
        {user === null ? 'Log in' : `Log out ${user}`}
      </Button>
      {isOpen && (
        <Dialog title="Log in" action="Log in" onSubmit={logIn} onClose={close}>
          <p class="muted">
            Enter digest credentials, as for <code>addauth digest</code>.
          </p>
          <label>
            User
            <input name="user" autocomplete="username" required />
          </label>
          <label>
            Password
            <input name="password" type="password" autocomplete="current-password" />
          </label>
          {wasRefused && (
            <label class="check">
              <input name="anyway" type="checkbox" />
              Use them anyway, to put them in a new ACL
            </label>
          )}
        </Dialog>
      )}
    </>
  );
}
