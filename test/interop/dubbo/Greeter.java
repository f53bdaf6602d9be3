package interop;

public interface Greeter {
  String greet(String name);
}
